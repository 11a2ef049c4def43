// The effects of a link's pacing: notices to publishers here, and signals to the other server.
#pragma once

#include <chrono>
#include <string_view>

#include "actors/session/reader_pacing.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::links {

/// A hold of the other server ends after this long without a signal: that server may stand still.
inline constexpr nanos hold_lifetime = std::chrono::seconds(1);
inline constexpr nanos hold_renewal_interval = std::chrono::milliseconds(300);

class pacing_port : public pace_port {
public:
  /// `account` is empty for a signal that concerns the whole link.
  virtual void send_signal(const pace_signal& signal, std::string_view account) = 0;
  /// The policy for the link itself, as a reader.
  virtual config::slow_consumer_policy policy() const = 0;

protected:
  ~pacing_port() = default;
};

} // namespace troupe::links
