// Builds the state of a store from its records, in steps: at a start, and on a new leader. Pure.
//
// A record is rewritten behind the messages that it concerns. So one pass reads all, and the
// messages are matched afterwards.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/mqtt/store/session_table.hpp"

namespace troupe::mqtt {

class store_loader {
public:
  store_loader(store_state& state, session_table& table)
      : s_(state), table_(table), last_(state.log.last()) {}

  /// True when it is done. Throws for records of a newer release.
  bool advance(step_budget& budget);
  /// The record that another thread has to read before the next call.
  std::optional<stream_seq> missing() const { return missing_; }

private:
  enum class phase : uint8_t { reading, linking, matching, resuming };
  struct found_message {
    pooled_message what;
    std::optional<int64_t> expires_ms;
    std::string subject, live_groups;
  };
  struct found_progress {
    progress_head head;
    sequence_list<flight> flights;
    stream_seq at{};
  };

  bool read_some(step_budget& budget);
  /// False: it is malformed.
  bool take(const storage::message_view& record);
  bool take_message(const storage::message_view& record, field_reader& in);
  bool take_session(stream_seq seq, field_reader& in);
  bool take_progress(stream_seq seq, field_reader& in);
  bool take_filter(stream_seq seq, field_reader& in);
  bool take_withheld(stream_seq seq, field_reader& in);
  bool take_group(stream_seq seq, field_reader& in);
  void add_start(filter_list& list, stream_seq first);
  void link(stored_session& session);
  void link(const filter_record& found, stream_seq record_at);
  void link(withheld_record found, stream_seq record_at);
  void end_linking();
  void match(found_message& message);
  void resume(reader_number number);

  store_state& s_;
  session_table& table_;
  const stream_seq last_;
  phase phase_ = phase::reading;
  stream_seq next_{1};
  std::optional<stream_seq> missing_;
  std::deque<found_message> messages_;
  std::map<reader_number, found_progress> progress_;
  std::deque<std::pair<filter_record, stream_seq>> filters_;
  std::deque<std::pair<withheld_record, stream_seq>> withheld_;
  std::vector<reader_number> sessions_;
  size_t done_ = 0; // of `sessions_`, in this phase
  std::unordered_map<stream_seq, uint32_t> holds_;
  std::vector<filter_list*> lists_;   // that have `starts`
  std::vector<filter_list*> drained_; // once for each filter that only drains
  uint64_t damaged_ = 0;
};

} // namespace troupe::mqtt
