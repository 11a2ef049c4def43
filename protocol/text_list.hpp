// Lists in one text, with a separator between their fields. Pure.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>

namespace troupe {

/// Cuts the text up to `separator`, and the separator, off the front of `rest`.
constexpr std::string_view take_field(std::string_view& rest, char separator) {
  const std::string_view field = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(field.size() + 1, rest.size()));
  return field;
}

/// Returns the texts of `items` with `separator` between them. Empty texts at the front are
/// left out.
template <class Items, class ToText = std::identity>
std::string joined(Items&& items, std::string_view separator, ToText to_text = {}) {
  std::string out;
  for (const auto& item : items) {
    if (!out.empty()) out += separator;
    out += std::invoke(to_text, item);
  }
  return out;
}

} // namespace troupe
