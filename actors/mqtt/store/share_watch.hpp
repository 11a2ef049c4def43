// Keeps one session from filling the store. Pure.
//
// By default it names the sessions that are large for the `store_room`, and ends the largest of
// them while that room is short. With `max_session_bytes` it names a session from half that share
// on, and ends it beyond the share. Either way a connected client may hold twice as much.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/mqtt/store/session_table.hpp"

namespace troupe::mqtt {

class share_watch {
public:
  /// A shortage that the store's own growth has not caused ends no session before this time.
  static constexpr int64_t warning_ms = 60'000;

  share_watch(store_state& state, session_table& table) : s_(state), table_(table) {}

  /// True if there is more to do.
  bool advance(step_budget& budget);
  bool is_due() const { return is_round_due() || may_end_largest(); }
  int64_t next_due_ms() const { return large_ > 0 ? again_ms_ : INT64_MAX; }

private:
  /// The next session may be ended from this time on, or once the store has this size.
  struct grace {
    int64_t until_ms = 0;
    uint64_t store_bytes = 0;
  };

  bool is_round_due() const;
  void begin_round();
  void end_round();
  void forget_expired(list_reader& reader, step_budget& budget);
  uint64_t queued_bytes(const stored_session& session, step_budget& budget) const;
  bool is_large(uint64_t bytes) const;
  bool exceeds_share(const stored_session& session, uint64_t bytes);
  void judge(stored_session& session, step_budget& budget);
  bool may_end_largest() const;
  void end_largest(step_budget& budget);
  void end(stored_session& session, uint64_t bytes, const std::string& why);
  uint64_t store_bytes() const { return s_.log.store().totals().bytes; }

  store_state& s_;
  session_table& table_;
  std::vector<reader_number> unseen_; // in this round
  /// A session that is beyond its share at a start, a reload or a disconnect may grow to this.
  std::map<reader_number, uint64_t> allowed_;
  /// The sessions that a shortage may end, each behind its weight. Sorted once the round has ended.
  std::vector<std::pair<uint64_t, reader_number>> candidates_;
  std::optional<grace> grace_; // set while there are candidates
  uint64_t added_bytes_ = 0;   // of the pool, when the round began
  int64_t again_ms_ = 0;
  uint64_t share_bytes_ = 0, large_ = 0, largest_bytes_ = 0;
  std::string largest_;
  bool is_first_round_ = true, had_room_ = false;
  bool awaits_freeing_ = false; // of the messages of the session that was ended last
};

} // namespace troupe::mqtt
