// The pull requests that may wait at a stream's leader, by reply subject, known to all replicas.
// A new leader resumes those of which it knows the rest, and ends the others with a status.
// docs/internals/replicas.md has the rules.
//
// The leader tells each new subject at once, and each second the whole list, which drops the
// finished ones and repairs lost notes. A busy subject costs no note between two lists.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/replica/replica_notes.hpp"

namespace troupe::jetstream {

/// The header blocks that make the client of these requests pull again. `has_limits`: its consumer
/// bounds the size of a request.
std::vector<std::string> statuses_to_end(const pull_inbox& inbox, bool has_limits);

class waiting_pulls {
public:
  using nanos = std::chrono::nanoseconds;
  using inbox_map = std::map<std::string, pull_inbox, std::less<>>;

  // On the leader.

  /// It serves from now on. Returns the earlier leaders' subjects; with their requests only if no
  /// other leader has served since, and their own cannot have ended one for its expiry.
  inbox_map take_over(raft::term_number previous, raft::term_number term, nanos now);
  /// The client may still await as much as in `inbox`.
  void keep_awaited(std::string_view reply, const pull_inbox& inbox);
  void on_pull(const pull_event& event, nanos now);
  /// The subject had no subscriber at the takeover. A client of the failed server may be
  /// reconnecting, and its new request may just have found no responders.
  void on_absent(std::string reply, pull_inbox inbox, nanos now);
  /// Those of them that have not pulled in that time.
  inbox_map take_absent(nanos now) {
    return now < absent_until_ ? inbox_map{} : std::exchange(absent_, {});
  }

  // At the end of its turn.

  /// `stalled_since`: of the leader's output. A list vouches for the deliveries before the last
  /// one.
  bool wants_list(nanos stalled_since, nanos now);
  /// `is_last`: all deliveries have left, and none follows.
  pulls_note take_list(const std::vector<carried_pull>& waiting, bool is_last, nanos now);
  std::optional<pulls_note> take_changes(nanos now);
  nanos next_due() const { return absent_.empty() ? list_at_ : std::min(list_at_, absent_until_); }

  // On a follower.

  void on_note(pulls_note note, bool is_from_leader, nanos now);

private:
  struct known_inbox {
    pull_inbox inbox; // with deadlines in `expires`
    raft::term_number term{};
    bool is_certain = true; // `inbox.pulls` has all requests
    bool is_recent = true;  // it has had one since the last list began
  };
  using known_map = std::map<std::string, known_inbox, std::less<>>;

  /// nullptr: it is beyond a bound.
  known_inbox* find_or_add(std::string_view reply, std::string_view consumer, delivery_mark mark);
  void add_pull(known_inbox& to, pull_rest rest, nanos now);
  void drop_pulls(known_inbox& of);

  known_map known_;
  inbox_map absent_;
  std::set<std::string, std::less<>> untold_;
  raft::term_number term_{};          // the newest that it has led or heard
  std::size_t pulls_ = 0, added_ = 0; // `added_`: since the last list
  nanos list_at_ = nanos::max(), absent_until_{};
  bool has_last_list_ = false; // of a leadership
};

} // namespace troupe::jetstream
