// Keeps one session from filling the store: names it from half its share on, and ends it beyond
// that share, or beyond twice as much while its client is connected. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/mqtt/store/session_table.hpp"

namespace troupe::mqtt {

class share_watch {
public:
  share_watch(store_state& state, session_table& table) : s_(state), table_(table) {}

  /// True if there is more to do.
  bool advance(step_budget& budget);
  bool is_due() const;
  int64_t next_due_ms() const { return large_ > 0 ? again_ms_ : INT64_MAX; }

private:
  void forget_expired(list_reader& reader, step_budget& budget);
  bool exceeds_share(const stored_session& session, uint64_t bytes);
  void judge(stored_session& session, step_budget& budget);

  store_state& s_;
  session_table& table_;
  std::vector<reader_number> unseen_; // in this round
  /// A session that is beyond its share at a start, a reload or a disconnect may grow to this.
  std::map<reader_number, uint64_t> allowed_;
  uint64_t added_bytes_ = 0; // of the pool, when the round began
  int64_t again_ms_ = 0;
  uint64_t share_bytes_ = 0, large_ = 0, largest_bytes_ = 0;
  std::string largest_;
  bool is_first_round_ = true;
};

} // namespace troupe::mqtt
