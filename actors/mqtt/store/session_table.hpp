// What the operations of channels and the passing time do to sessions. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/mqtt/store/ended_sessions.hpp"
#include "actors/mqtt/store/will_outbox.hpp"

namespace troupe::mqtt {

class session_table {
public:
  /// For the holder of a session that another connection wants: its DISCONNECT and its last
  /// acknowledgements may be on their way.
  static constexpr int64_t takeover_patience_ms = 500;

  explicit session_table(store_state& state) : s_(state) {}

  reason apply(channel_peer& from, const operation& op);
  /// Stores a message with QoS 1 or 2 if a subscription wants it.
  reason take_message(const message_parts& message, reader_number origin);
  /// Its holder has gone. The session may end with that.
  void detach(stored_session& session, bool keeps_will);
  /// The same if its holder has said nothing. Its will counts from the last word of its channel.
  void detach_silent(stored_session& session);
  /// Of an absent client.
  void end(stored_session& session);
  /// Whether or not its client is there.
  void remove(stored_session& session);
  will_outbox& wills() { return wills_; }
  const will_outbox& wills() const { return wills_; }

  /// Bounds the expiry of all sessions. O(sessions) if it changes.
  void limit_absence(uint32_t seconds, bool may_expire);
  bool may_expire() const { return may_expire_; }
  std::optional<int64_t> expires_ms(const stored_session& session) const;
  /// Call it when one of its times may have changed.
  void schedule(stored_session& session);
  int64_t next_due_ms() const { return due_.empty() ? INT64_MAX : due_.begin()->first; }
  void advance(stream_seq committed, step_budget& budget);

private:
  /// The answer to a request, while the will of the connection before is being published.
  struct held_answer {
    channel_id channel{};
    uint64_t greeting = 0;
    member_id member{};
    feed_terms feed;
    int64_t since_ms = 0;
    reason code = reason::success; // unless it has a session
  };

  reason on(stored_session* session, const publish_op& op);
  reason on(stored_session& session, const ack_op& op);
  reason on(stored_session& session, const release_op& op);
  reason on(stored_session& session, const detach_op& op);
  reason on(stored_session& session, const filter_op& op);
  reason on(stored_session& session, const keep_op& op);
  reason on(stored_session& session, const feed_op& op);

  stored_session* find(std::string_view client_id);
  bool is_outdated(const stored_session* session, channel_id from, const attach_op& op,
                   int64_t age_ms) const;
  void attach(channel_peer& from, const attach_op& op, int64_t age_ms);
  void admit(channel_peer& from, const attach_op& op, int64_t since_ms);
  void admit(const session_successor& next);
  void answer(const channel_peer& to, const attach_op& op, int64_t since_ms,
              reason without_session);
  void send_answer(const held_answer& what);
  void confirm_attach(stored_session& session, const feed_terms& feed);
  void take_back_shared(stored_session& session);
  void send_will(stored_session& session);

  store_state& s_;
  will_outbox wills_{s_};
  ended_sessions ended_;
  std::map<std::string, held_answer> held_; // by client id
  std::set<std::pair<int64_t, reader_number>> due_;
  uint32_t longest_absence_s_ = never_expires;
  bool may_expire_ = true;
};

/// Whether a filter that a peer or a record names can be subscribed.
bool is_sound(const stored_filter& filter);
/// The same for a message that is to be published or delivered.
bool is_sound(const message_parts& message);
/// The store publishes a will, so it needs a subject that a client could have.
bool is_sound_will(const message_parts& will);

} // namespace troupe::mqtt
