#include "actors/mqtt/channel/api_calls.hpp"

namespace troupe::mqtt {

void api_calls::call(const api_query& query, handler then, nanos patience) {
  const std::string subject = query.subject(port_.terms().api_prefix);
  const bool is_heard = port_.publish({subject, {}, query.body}, inbox_ + std::to_string(++last_));
  const auto due = due_.emplace(port_.now() + (is_heard ? patience : nanos{}), last_);
  open_.emplace(last_, std::pair(std::move(then), due));
  port_.work_soon();
}

void api_calls::on_answer(uint64_t number, std::string_view body) {
  auto call = open_.extract(number);
  if (!call) return;
  due_.erase(call.mapped().second);
  call.mapped().first(api_response(body));
}

void api_calls::expire(nanos now) {
  for (const uint64_t newest = last_; next_due() <= now && due_.begin()->second <= newest;)
    on_answer(due_.begin()->second, {});
}

} // namespace troupe::mqtt
