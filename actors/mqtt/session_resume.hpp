// A stored session between the store's answer and its CONNACK. Its filters return in slices, so
// that a large session leaves the reactor to its neighbours in between. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "actors/mqtt/channel/member_client.hpp"
#include "actors/mqtt/subscription_set.hpp"

namespace troupe::mqtt {

class session_resume {
public:
  static constexpr size_t filters_per_slice = 512;

  explicit session_resume(attach_outcome answer);

  const attach_outcome& outcome() const { return outcome_; }
  /// True: it was the last one.
  bool restore_slice(subscription_set& into, session_port& port);

  /// The store sends at once. The session's window bounds the copies.
  void hold(const stored_delivery& what);
  /// Views into this object, in the order of `hold`.
  std::vector<stored_delivery> held() const;

private:
  struct copied_delivery {
    delivery_answer how;
    std::string queue, subject, headers, body;
  };

  attach_outcome outcome_;
  size_t restored_ = 0;
  std::vector<copied_delivery> held_;
};

} // namespace troupe::mqtt
