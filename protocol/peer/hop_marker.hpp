// Marks an RMSG that is passed on because the chosen member of a queue group did not take it.
//
// The marker stands among the names of the groups, and only between Troupe servers. The receiver
// leaves out its plain subscriptions, which have had the message, and goes on counting the hops, so
// that a message which all members refuse comes to an end.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

inline constexpr std::string_view hop_marker_prefix = "$SYS..HOPS.";
inline constexpr uint8_t max_queue_hops = 8;

inline std::string hop_marker(uint8_t hops) {
  return std::string(hop_marker_prefix) + static_cast<char>('0' + std::min<int>(hops, 9));
}

/// 0: the name is no marker.
inline uint8_t hops_in_marker(std::string_view name) {
  const bool is_marker = name.size() == hop_marker_prefix.size() + 1
                         && name.starts_with(hop_marker_prefix) && name.back() >= '1'
                         && name.back() <= '9';
  return is_marker ? static_cast<uint8_t>(name.back() - '0') : uint8_t{0};
}

} // namespace troupe
