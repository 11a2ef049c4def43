// The sessions, shared subscriptions and channels of a store, and which of their records are to be
// written. The other parts of the store change it. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/mqtt/store/channel_peer.hpp"
#include "actors/mqtt/store/message_pool.hpp"

namespace troupe::mqtt {

/// A cursor over the lists of filters.
struct list_reader {
  reader_number number = 0;
  bool is_group = false;
  bool is_ready = false; // it waits for its turn, a window or the disk
};

/// A connection that waits while the holder of its session says its last words.
struct session_successor {
  channel_id channel{};
  uint64_t greeting = 0;
  attach_op request;
  int64_t since_ms = 0, until_ms = 0;
};

struct stored_session : list_reader {
  session_record record;
  progress_head progress;
  sequence_list<flight> flights;
  sequence_list<listed_message> own; // each holds its message
  stream_seq record_at{}, progress_at{};

  channel_peer* peer = nullptr; // of its holder
  std::unique_ptr<session_successor> successor;
  feed_terms feed;
  uint64_t repeats_from = 0; // the serial of the next flight to repeat; 0: none
  uint64_t flying_bytes = 0;
  int64_t due_ms = INT64_MAX;
  bool is_online = false; // its holder has asked for deliveries since the last greeting
  bool is_record_due = false, is_progress_due = false, is_progress_stale = false;
};

struct shared_group : list_reader {
  group_record record;
  stream_seq record_at{};
  filter_list* list = nullptr;
  std::map<reader_number, stored_session*> online;
  reader_number last_dealt = 0;
  uint32_t members = 0;
  bool is_record_due = false;
};

class store_state {
public:
  /// Acknowledgements are written so much later; a crash before that repeats their packets.
  static constexpr int64_t lazy_write_ms = 20;

  store_state(storage::stream_store& store, store_port& to, uint64_t own_life)
      : port(to), life(own_life), log(store), messages(log, own_life) {}

  stored_session* find(reader_number number);
  stored_session& add_session(session_record record);
  void erase(stored_session& session);
  shared_group& add_group(group_record record);
  void erase(shared_group& group);
  channel_peer& add_peer(channel_id id);

  /// Enters a filter with QoS 1 or 2 into its list, or its group.
  void join(stored_session& session, session_filter& filter);
  void leave(stored_session& session, session_filter& filter);
  void set_online(stored_session& session, bool is_online);
  void wake(list_reader& reader);
  /// Releases its message.
  void end_flight(stored_session& session, flight& one);
  void release_flight(stored_session& session, flight& one);

  // The record is written in this turn, or with `later` within `lazy_write_ms`.
  void write_record(stored_session& session);
  void write_progress(stored_session& session);
  void write_progress_later(stored_session& session);
  void write_record(shared_group& group);
  /// Ends a turn. `is_last`: also what could wait. True if removals are left for the next turn.
  bool write_all(bool is_last);
  int64_t next_write_ms() const { return lazy_due_ms_; }

  store_port& port;
  const uint64_t life;
  record_log log;
  message_pool messages;
  std::unordered_map<reader_number, stored_session> sessions;
  std::map<std::string_view, stored_session*> by_client_id;
  std::map<reader_number, shared_group> groups;
  std::map<channel_id, channel_peer> peers;
  std::deque<reader_number> ready;
  std::vector<stream_seq> wills; // records of those whose publication is not committed yet
  int64_t now_ms = 0;            // Unix time
  reader_number last_number = 0;
  uint64_t online = 0, filters = 0;
  uint64_t changes = 0; // that a repeated operation would make again

private:
  void set_awake(stored_session& session, const session_filter& filter, bool is_awake);
  void store_progress(stored_session& session);

  std::map<std::pair<std::string_view, std::string_view>, shared_group*> groups_by_name_;
  std::vector<reader_number> due_, stale_;
  int64_t lazy_due_ms_ = INT64_MAX;
};

} // namespace troupe::mqtt
