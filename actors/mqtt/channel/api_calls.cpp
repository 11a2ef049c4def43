#include "actors/mqtt/channel/api_calls.hpp"

#include "protocol/client/go_quote.hpp"

namespace troupe::mqtt {

json_value json_value::read(json_reader& reader, std::string_view json) {
  const auto document = reader.read(json);
  return document && document->is_object() ? json_value(*document) : json_value();
}

json_value json_value::operator[](std::string_view key) const {
  simdjson::dom::element found;
  return exists_ && value_[key].get(found) == simdjson::SUCCESS && !found.is_null()
             ? json_value(found)
             : json_value();
}

std::string_view json_value::text() const {
  std::string_view found;
  return exists_ && value_.get(found) == simdjson::SUCCESS ? found : std::string_view();
}

uint64_t json_value::number() const {
  uint64_t found = 0;
  return exists_ && value_.get(found) == simdjson::SUCCESS ? found : 0;
}

bool json_value::flag() const {
  bool found = false;
  return exists_ && value_.get(found) == simdjson::SUCCESS && found;
}

void json_value::for_each(
    const std::function<void(std::string_view, const json_value&)>& visit) const {
  if (simdjson::dom::object members; exists_ && value_.get(members) == simdjson::SUCCESS)
    for (const auto member : members)
      visit(member.key, json_value(member.value));
  if (simdjson::dom::array elements; exists_ && value_.get(elements) == simdjson::SUCCESS)
    for (const simdjson::dom::element element : elements)
      visit({}, json_value(element));
}

std::string api_answer::why() const {
  if (!exists()) return "JetStream does not answer";
  return "JetStream answers " + go_quote((*this)["error"]["description"].text().substr(0, 200));
}

void api_calls::call(std::string_view tail, std::string_view body, handler then, nanos patience) {
  const std::string subject = port_.terms().api_prefix + std::string(tail);
  const bool is_heard = port_.publish({subject, {}, body}, inbox_ + std::to_string(++last_));
  const auto due = due_.emplace(port_.now() + (is_heard ? patience : nanos{}), last_);
  open_.emplace(last_, std::pair(std::move(then), due));
  port_.work_soon();
}

void api_calls::on_answer(uint64_t number, std::string_view body) {
  auto call = open_.extract(number);
  if (!call) return;
  due_.erase(call.mapped().second);
  json_reader reader;
  call.mapped().first({body.empty() ? json_value() : json_value::read(reader, body)});
}

void api_calls::expire(nanos now) {
  for (const uint64_t newest = last_; next_due() <= now && due_.begin()->second <= newest;)
    on_answer(due_.begin()->second, {});
}

} // namespace troupe::mqtt
