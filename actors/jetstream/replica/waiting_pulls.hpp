// The pull requests that may wait at a stream's leader, by reply subject, known to all replicas.
// A new leader resumes those of which it knows the rest, and ends the others with a status.
// docs/internals/replicas.md has the rules.
//
// The leader tells each new subject at once, and each second the whole list, which drops the
// finished ones and repairs lost notes. A busy subject costs no note between two lists.
//
// A leader that has just started has no list. The other replicas therefore hand theirs in, and the
// workers' servers repeat their latest pulls. The leader ends each such subject at most once.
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
#include <unordered_set>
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
  /// Call it before `take_over` if the stream has served here until now, and has lost no request.
  void on_own_handover() {
    has_last_list_ = true;
    term_ = raft::term_number{UINT64_MAX};
  }
  /// Returns whether the previous leader has drained and sent its last list. Its relay then brings
  /// the requests that it has taken since.
  bool follows_handover() const { return follows_handover_; }
  /// Notes that the leader resumes or ends the subject's earlier pulls. Returns false if it must
  /// not, because it has done so before, or has got a pull of that subject itself.
  bool settle(std::string_view reply);
  /// Returns whether a pull that a worker has sent `age` ago may have been lost with a leader.
  bool may_be_lost(std::string_view reply, nanos age, nanos now) const;
  /// Notes such a pull. Its original may be about to arrive from a standby or a relay.
  void on_lost(std::string_view reply, std::string_view consumer, const pull_request& request,
               nanos now);
  /// Returns the subjects of those pulls that have not arrived within a moment.
  inbox_map take_lost(nanos now) {
    return now < lost_until_ ? inbox_map{} : std::exchange(lost_, {});
  }
  /// Returns the subjects of earlier terms that other replicas have named since the last call.
  inbox_map take_handed_in() { return std::exchange(handed_in_, {}); }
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
  nanos next_due() const {
    return std::min({list_at_, absent_.empty() ? nanos::max() : absent_until_,
                     lost_.empty() ? nanos::max() : lost_until_});
  }

  // On a follower.

  void on_note(pulls_note note, bool is_from_leader, nanos now);
  /// Returns the subjects of earlier terms as a note for the leader of `term`, or nullptr if there
  /// are none. The note has no term, so no release resumes a pull or replaces its list for it.
  const pulls_note* note_for_leader(raft::term_number term);
  /// Drops that note once it has left, or has failed to leave a few times.
  void on_note_sent(bool has_left);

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
  /// Copies the subjects for the leader of a new term, ahead of its first list.
  void enter_term(raft::term_number term);

  known_map known_;
  inbox_map absent_, handed_in_, lost_;
  /// Hashes of the subjects that this leader has settled, or has got a pull of before
  /// `records_until_`.
  std::unordered_set<std::size_t> settled_;
  nanos records_until_ = nanos::min();
  std::size_t recorded_ = 0;
  pulls_note for_leader_{}; // without subjects once it has left
  raft::term_number entered_term_{};
  unsigned failed_sends_ = 0; // of `for_leader_`
  std::set<std::string, std::less<>> untold_;
  raft::term_number term_{};          // the newest that it has led or heard
  std::size_t pulls_ = 0, added_ = 0; // `added_`: since the last list
  nanos list_at_ = nanos::max(), absent_until_{}, lost_until_{};
  bool has_last_list_ = false; // of a leadership
  bool is_leading_ = false, follows_handover_ = false;
};

} // namespace troupe::jetstream
