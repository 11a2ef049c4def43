// The queue group in which the servers of a leaf cluster ask their hub for the subjects of service
// imports and mappings, so that the hub picks one of them for each message.
//
// Any hub treats it as an ordinary group.
#pragma once

#include <string_view>

namespace troupe {

inline constexpr std::string_view offer_group_prefix = "$SYS..OFFER.";

constexpr bool is_offer_group(std::string_view queue) {
  return queue.starts_with(offer_group_prefix);
}

} // namespace troupe
