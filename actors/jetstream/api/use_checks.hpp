// Decides when the audit log asks a leader whether it refuses a user's pulls, acks or flow control
// answers. A leader drops such a message without an answer, and does not know its sender.
//
// The first use is checked at once. Further equal uses share one check in each `interval`, so each
// use has a check that is no older than itself.
//
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/observe/audited_call.hpp"

namespace troupe::jetstream {

/// A CONSUMER.INFO with the scope of the uses; see protocol/jetstream/use_check_header.hpp.
struct use_check {
  std::string account, subject, headers;
  observe::audited_call_ptr call;
};

class use_checks {
public:
  using nanos = std::chrono::nanoseconds;

  static constexpr std::chrono::seconds interval{2};
  /// Beyond so many different uses, each further one has a check of its own, unless its account
  /// has a share of the reserve (`has_share`). A use with long names counts once for each KiB.
  static constexpr std::size_t max_known_uses = 4096;

  /// Returns the check that is to be made now, if there is one.
  std::optional<use_check> add(const observe::scoped_use& use, nanos now);
  std::vector<use_check> take_due(nanos now);
  nanos next_due() const { return order_.empty() ? nanos::max() : order_.front().first; }

private:
  using by_account = std::map<std::string, std::int64_t, std::less<>>;
  struct known_use {
    by_account::iterator account;
    std::optional<use_check> next{}; // the check for the uses since the last one
  };
  using by_use = std::map<std::string, known_use>;

  void remember(std::string key, std::string_view account, nanos now);
  void forget(by_use::iterator use);

  by_use known_;
  std::string key_;    // of the use at hand; keeps its memory
  by_account weights_; // of the known uses
  std::int64_t total_weight_ = 0;
  std::deque<std::pair<nanos, by_use::iterator>> order_;
};

} // namespace troupe::jetstream
