// Decides which streams a backup saves next, so that a message that moves is in at least one.
//
// The server stores a message in its destination before its origin gives it up. It is therefore
// missing only if it arrives after the destination's snapshot and leaves before the origin's. A
// survey of the streams follows each round of snapshots. A destination that was saved before its
// origin is saved again, unless the surveys show that nothing has arrived there, or that nothing
// has left the origin. Snapshots and surveys never overlap, so a counter orders them. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/jetstream/operator/move_paths.hpp"

namespace troupe::jetstream {

/// Where a stream's backup ends.
struct saved_end {
  std::int64_t created = 0;
  std::uint64_t last = 0;
  bool operator==(const saved_end&) const = default;
};

class backup_order_core {
public:
  static constexpr unsigned most_saves = 12; // of one stream in a run

  struct step {
    account_stream stream;
    std::string failure; // empty: save it
  };

  /// The run saves it in any case. Others are saved only if they are behind an origin.
  void choose(const account_stream& id) { progress_[id].is_chosen = true; }
  void on_saved_earlier(const account_stream& id, saved_end end) { progress_[id].saved = end; }
  void on_saved(const account_stream& id, saved_end end);
  /// It has failed or is gone, and gets no further step.
  void drop(const account_stream& id) { progress_[id].is_dropped = true; }
  bool is_dropped(const account_stream& id) const;

  /// A stream that an earlier survey had and this one lacks may have changed in any way.
  void on_survey(stream_survey&& found);
  /// After a survey. None: the backup is whole.
  std::vector<step> next_round() const;
  /// The next survey should stop its dead letters: a busy cycle has no quiet moment otherwise.
  bool needs_hold(const account_stream& id) const;
  /// After the last survey: for each origin, the sequence up to which a saved copy may have passed
  /// its saved end. A restored origin must not use those again, or the copy would skip its
  /// messages.
  std::map<account_stream, std::uint64_t> used_sequences() const;

private:
  using tick = std::uint64_t; // 0: before this run

  struct progress {
    saved_end saved;
    unsigned saves = 0;
    bool is_chosen = false, is_dropped = false;
    bool is_seen = false; // in the last survey
    tick saved_at = 0;
    /// Since the snapshot, no message had arrived by then; no redriven one.
    tick complete_at = 0, redrives_complete_at = 0;
    /// None has left since then.
    tick letter_left_at = 0, redrive_left_at = 0;
  };
  /// Each stream that is behind, with one of its origins.
  using arrears = std::map<account_stream, account_stream>;

  void compare(progress& its, const surveyed_stream& before, const surveyed_stream& now) const;
  bool has_known_end(const account_stream& id) const;
  bool may_be_overtaken(const move_path& path) const;
  void check_path(const move_path& path, arrears& out) const;
  void check_redrive(const account_stream& from, const account_stream& to, arrears& out) const;
  arrears find_arrears() const;

  stream_survey streams_;
  std::map<account_stream, progress> progress_;
  std::set<move_path> paths_; // of all surveys
  tick now_ = 0;
};

} // namespace troupe::jetstream
