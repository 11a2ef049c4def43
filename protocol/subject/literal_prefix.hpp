// The text that all subjects of a filter begin with. Pure.
#pragma once

#include <string_view>

#include "protocol/subject/subject.hpp"

namespace troupe {

/// "a.b." of "a.b.*.c"; a filter without wildcards is its own prefix.
inline std::string_view literal_prefix(std::string_view filter) {
  size_t end = 0;
  for (const std::string_view token : subject_tokens{filter}) {
    if (token == any_token || token == any_tail) return filter.substr(0, end);
    end += token.size() + 1;
  }
  return filter;
}

} // namespace troupe
