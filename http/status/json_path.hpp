// Lenient access to a page of another process: a value that is missing or has another type is
// empty. `path` is a JSON pointer. Pure.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "protocol/json/reader.hpp"

namespace troupe::http {

using json_element = simdjson::dom::element;

inline std::string_view text_at(json_element in, std::string_view path) {
  std::string_view text;
  return in.at_pointer(path).get(text) == simdjson::SUCCESS ? text : std::string_view{};
}

/// Between 0 and 1e18, so it converts to an integer.
inline double number_at(json_element in, std::string_view path) {
  double number = 0;
  return in.at_pointer(path).get(number) == simdjson::SUCCESS ? std::clamp(number, 0.0, 1e18) : 0;
}

inline std::vector<json_element> list_at(json_element in, std::string_view path) {
  std::vector<json_element> out;
  simdjson::dom::array list;
  if (in.at_pointer(path).get(list) == simdjson::SUCCESS)
    for (const json_element one : list)
      out.push_back(one);
  return out;
}

} // namespace troupe::http
