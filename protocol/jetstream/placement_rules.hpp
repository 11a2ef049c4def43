// Whether a server fits the `placement` of a stream. Pure.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "protocol/jetstream/stream_config.hpp"
#include "protocol/text.hpp"

namespace troupe {

inline bool has_tag(std::span<const std::string> tags, std::string_view wanted) {
  return std::ranges::any_of(
      tags, [&](const std::string& tag) { return same_ignoring_case(tag, wanted); });
}

/// `!` in front of `wanted` excludes that tag.
inline bool fits_tag(std::span<const std::string> tags, std::string_view wanted) {
  return wanted.starts_with('!') ? !has_tag(tags, wanted.substr(1)) : has_tag(tags, wanted);
}

inline bool fits_placement(std::string_view cluster, std::span<const std::string> tags,
                           const stream_placement& wanted) {
  return (wanted.cluster.empty() || wanted.cluster == cluster)
         && std::ranges::all_of(wanted.tags,
                                [&](const std::string& tag) { return fits_tag(tags, tag); });
}

} // namespace troupe
