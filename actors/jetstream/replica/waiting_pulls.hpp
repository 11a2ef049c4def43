// The pull requests that may wait at a stream's leader, known to all replicas. A new leader answers
// them with `409 Leadership Change`, so their clients ask again instead of waiting for the expiry.
//
// The leader tells each new reply subject at once, and now and then the whole list, which drops the
// finished ones and repairs lost notes. A status for a finished request is harmless.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

class waiting_pulls {
public:
  using nanos = std::chrono::nanoseconds;
  using reply_set = std::set<std::string, std::less<>>;

  // On the leader.

  void on_pull(std::string_view reply) {
    if (add(reply)) untold_.emplace_back(reply);
    if (const auto back = absent_.find(reply); back != absent_.end()) absent_.erase(back);
  }
  /// The subject had no subscriber at the takeover. A client of the failed server may be
  /// reconnecting, and its new request may just have found no responders.
  void on_absent(std::string reply, nanos now) {
    absent_.insert(std::move(reply));
    absent_until_ = now + time_to_reconnect;
  }
  /// Those of them that have not pulled in that time.
  reply_set take_absent(nanos now) {
    return now < absent_until_ ? reply_set{} : std::exchange(absent_, {});
  }
  /// At the end of a turn. `waiting()` lists the reply subjects that wait.
  template <class F>
  std::optional<pulls_note> take_note(nanos now, F waiting) {
    if (now < list_at_ && added_ < most_additions) {
      if (untold_.empty()) return std::nullopt;
      added_ += untold_.size();
      list_at_ = std::min(list_at_, now + list_interval);
      return pulls_note{false, std::exchange(untold_, {})};
    }
    // This turn's requests stay even if they are served: their deliveries are not committed yet.
    replies_.clear();
    for (const std::string& reply : std::exchange(untold_, {}))
      add(reply);
    for (const std::string_view reply : waiting())
      add(reply);
    added_ = 0;
    list_at_ = replies_.empty() ? nanos::max() : now + list_interval;
    return pulls_note{true, {replies_.begin(), replies_.end()}};
  }
  /// The next note is the whole list.
  void list_soon() { list_at_ = nanos::min(); }
  nanos next_due() const { return absent_.empty() ? list_at_ : std::min(list_at_, absent_until_); }

  // On a follower.

  void on_note(const pulls_note& note) {
    if (note.is_complete) replies_.clear();
    for (const std::string& reply : note.replies)
      add(reply);
  }
  /// It leads now: the subjects to answer.
  reply_set take_all() {
    untold_.clear();
    absent_.clear();
    list_soon();
    return std::exchange(replies_, {});
  }

private:
  static constexpr std::size_t most_replies = 64 * 1024, longest_reply = 256, most_additions = 4096;
  static constexpr std::chrono::seconds list_interval{1}, time_to_reconnect{1};

  bool add(std::string_view reply) {
    if (reply.empty() || reply.size() > longest_reply || replies_.size() >= most_replies
        || replies_.contains(reply))
      return false;
    replies_.emplace(reply);
    return true;
  }

  reply_set replies_, absent_;
  std::vector<std::string> untold_;
  std::size_t added_ = 0; // since the last list
  nanos list_at_ = nanos::max(), absent_until_{};
};

} // namespace troupe::jetstream
