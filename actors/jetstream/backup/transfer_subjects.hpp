// The private subjects of an operator's snapshots and restores. Pure.
#pragma once

#include <chrono>
#include <string_view>

#include "protocol/nuid.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::jetstream {

/// Towards the command; a subject of its choice follows.
inline constexpr std::string_view command_prefix = "$NRG.T.O.";
/// Towards the transfer: in the stream's account, or in the system account, since only that one
/// carries private subjects over a leaf connection. A nuid follows.
inline constexpr std::string_view transfer_prefix = "$NRG.T.X.",
                                  direct_transfer_prefix = "$NRG.T.X.A.",
                                  detoured_transfer_prefix = "$NRG.T.X.S.";
static_assert(is_private_subject(command_prefix) && is_private_subject(transfer_prefix));

/// Each side waits so long for the other's subscription.
inline constexpr std::chrono::seconds transfer_interest_timeout{2};

/// The part that all subjects of one transfer share.
constexpr std::string_view transfer_name_in(std::string_view subject) {
  return subject.substr(0, direct_transfer_prefix.size() + nuid_bytes);
}

} // namespace troupe::jetstream
