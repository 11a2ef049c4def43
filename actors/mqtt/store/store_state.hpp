// The sessions, shared subscriptions and channels of a store, and which of their records are to be
// written. The other parts of the store change it. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/mqtt/store/channel_peer.hpp"
#include "actors/mqtt/store/store_room.hpp"
#include "actors/mqtt/store/subscribed_filter.hpp"
#include "actors/mqtt/store/will_topics.hpp"

namespace troupe::mqtt {

/// See `denied_messages.hpp`. Each holds its message.
struct withheld_messages {
  struct entry {
    stream_seq record_at{};
    uint32_t bytes = 0;
    uint8_t qos = 1;
  };
  using by_denials = std::map<rights_set, std::map<stream_seq, entry>>; // none is empty
  by_denials all;
  uint64_t count = 0, bytes = 0;
};

/// A cursor over the lists of filters.
struct list_reader {
  reader_number number = 0;
  std::unique_ptr<withheld_messages> withheld;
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
  /// For messages to operators.
  std::string name() const;
  bool is_among(const rights_set& denied) const {
    return !feed.rights || std::ranges::binary_search(denied, *feed.rights);
  }

  session_record record; // has filters only while it is loaded or written
  session_rights rights;
  filter_map filters;
  filter_heap heap; // while it is online
  std::vector<shared_group*> groups;
  size_t filter_bytes = 0;
  progress_head progress;
  sequence_list<flight> flights;
  sequence_list<listed_message> own; // each holds its message
  stream_seq record_at{}, progress_at{};
  std::shared_ptr<const will_topics::topic> will_topic; // set whenever `record.will` is

  channel_peer* peer = nullptr; // of its holder
  std::unique_ptr<session_successor> successor;
  feed_terms feed;
  uint64_t repeats_from = 0;             // the serial of the next flight to repeat; 0: none
  uint64_t serial_at_login = UINT64_MAX; // a new leader assumes the latest
  uint64_t flying_bytes = 0;
  int64_t due_ms = INT64_MAX;
  bool is_online = false; // its holder has asked for deliveries since the last greeting
  bool is_record_due = false, is_progress_due = false, is_progress_stale = false;
};

struct shared_group : list_reader {
  std::span<listed_message> undealt() const { return list->entries.from(value(record.cursor) + 1); }
  uint64_t queued() const {
    return record.returned.size() + undealt().size() + (withheld ? withheld->count : 0);
  }

  group_record record;
  std::map<stream_seq, rights_set> denials_in_flight; // of messages that were withheld
  stream_seq record_at{};
  filter_list* list = nullptr;
  std::map<reader_number, stored_session*> online;
  reader_number last_dealt = 0;
  std::map<reader_number, const stored_session*> members;
  stream_seq left_at{}; // the end of the stream when a member last went offline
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
  /// Watches the topic of the will that is now in the session's record, if there is one.
  void watch_will(stored_session& session);
  shared_group& add_group(group_record record);
  void erase(shared_group& group);
  channel_peer& add_peer(channel_id id);

  /// Whether the encoded record fits; reports a refusal.
  bool has_room(std::string_view what);
  /// Stores a sound message with QoS 1 or 2 if a subscription wants it.
  reason add_message(const message_parts& message, reader_number origin, bool has_limit);

  /// Writes no record. nullptr: the session has that one.
  subscribed_filter* add_filter(stored_session& session, const session_filter& added,
                                stream_seq last = {});
  void erase(stored_session& session, subscribed_filter& filter);
  void set_online(stored_session& session, bool is_online);
  void wake(list_reader& reader);
  /// Releases its message.
  void end_flight(stored_session& session, flight& one);
  void release_flight(stored_session& session, flight& one);
  /// Adds a hold on the message.
  void withhold(list_reader& reader, withheld_record what, stream_seq record_at);
  /// Ends the first of those, and erases `among` if that was the last.
  void release_withheld(list_reader& reader, withheld_messages::by_denials::iterator among);

  // The record is written in this turn, or with `later` within `lazy_write_ms`.
  void write_record(stored_session& session);
  void write_progress(stored_session& session);
  void write_progress_later(stored_session& session);
  void write_record(shared_group& group);
  void write_own_record(const stored_session& session, subscribed_filter& filter);
  /// Ends a turn. `is_last`: also what could wait. True if removals are left for the next turn.
  bool write_all(bool is_last);
  int64_t next_write_ms() const { return lazy_due_ms_; }

  store_port& port;
  const uint64_t life;
  record_log log;
  message_pool messages;
  will_topics watched_topics;
  std::unordered_map<reader_number, stored_session> sessions;
  std::map<std::string_view, stored_session*> by_client_id;
  std::map<reader_number, shared_group> groups;
  std::map<channel_id, channel_peer> peers;
  std::deque<reader_number> ready;
  int64_t now_ms = 0;                // Unix time
  int64_t max_payload = 0;           // below 0: no limit
  uint64_t share_bytes = UINT64_MAX; // of a session
  std::optional<store_room> room;    // see `store_turn`
  reader_number last_number = 0;
  uint64_t online = 0, filters = 0, withheld = 0;
  uint64_t changes = 0; // that a repeated operation would make again

private:
  void leave(stored_session& session, subscribed_filter& filter);
  void set_awake(stored_session& session, subscribed_filter& filter, bool is_awake);
  void drop_withheld(list_reader& reader);
  void store_record(stored_session& session);
  void store_progress(stored_session& session);

  std::map<std::pair<std::string_view, std::string_view>, shared_group*> groups_by_name_;
  std::vector<reader_number> due_, stale_;
  int64_t lazy_due_ms_ = INT64_MAX;
};

} // namespace troupe::mqtt
