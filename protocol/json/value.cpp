#include "protocol/json/value.hpp"

#include <algorithm>

namespace troupe {

template <class T>
T json_value::as() const {
  T found{};
  return exists_ && value_.get(found) == simdjson::SUCCESS ? found : T{};
}

json_value json_value::read(json_reader& reader, std::string_view json) {
  if (json.empty()) return {};
  const auto document = reader.read(json);
  return document && document->is_object() ? json_value(*document) : json_value();
}

json_value json_value::operator[](std::string_view key) const {
  simdjson::dom::element found;
  return exists_ && value_[key].get(found) == simdjson::SUCCESS ? json_value(found) : json_value();
}

json_value json_value::at(std::string_view pointer) const {
  simdjson::dom::element found;
  return exists_ && value_.at_pointer(pointer).get(found) == simdjson::SUCCESS ? json_value(found)
                                                                               : json_value();
}

std::string_view json_value::text() const { return as<std::string_view>(); }
std::uint64_t json_value::number() const { return as<std::uint64_t>(); }
std::int64_t json_value::signed_number() const { return as<std::int64_t>(); }
double json_value::amount() const { return std::clamp(as<double>(), 0.0, 1e18); }
bool json_value::flag() const { return as<bool>(); }

std::vector<json_value> json_value::items() const {
  std::vector<json_value> out;
  if (simdjson::dom::array all; exists_ && value_.get(all) == simdjson::SUCCESS)
    for (const simdjson::dom::element one : all)
      out.push_back(json_value(one));
  return out;
}

std::vector<std::pair<std::string_view, json_value>> json_value::members() const {
  std::vector<std::pair<std::string_view, json_value>> out;
  if (simdjson::dom::object all; exists_ && value_.get(all) == simdjson::SUCCESS)
    for (const auto one : all)
      out.emplace_back(one.key, json_value(one.value));
  return out;
}

std::string json_value::json() const { return exists_ ? simdjson::minify(value_) : std::string(); }

} // namespace troupe
