// Checks the answers to one pull request without heartbeats.
//
// It never gets more messages than its batch. Each leader ends it at most once, by a status or by
// the last message, and then sends nothing more. A later leader may not have heard of that end.
// A pull that takes a detour over a deposed leader may be overtaken by its server's repeat, which
// the successor ends first.
#pragma once

#include <cstddef>
#include <utility>

namespace troupe::test {

class pull_answers {
public:
  /// `leaders`: how often a replica of its stream has begun to serve so far.
  pull_answers(std::size_t batch, std::size_t leaders) : batch_(batch), leaders_before_(leaders) {}

  /// False: this answer is one too many.
  bool take(bool is_status, std::size_t leaders, bool is_leadership_change = false) {
    if (std::exchange(is_first_, false) && is_leadership_change && leaders_before_ > 1) return true;
    ++(is_status ? statuses_ : messages_);
    const std::size_t least_senders = statuses_ + (!is_status || messages_ == batch_ ? 1 : 0);
    return messages_ <= batch_ && least_senders <= 1 + leaders - leaders_before_;
  }

private:
  std::size_t batch_, leaders_before_, messages_ = 0, statuses_ = 0;
  bool is_first_ = true;
};

} // namespace troupe::test
