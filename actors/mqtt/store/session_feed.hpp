// Sends stored messages to the sessions that have room for them: first repetitions, then a
// session's own messages, then those of its filters in the order of the stream. Pure.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "actors/mqtt/store/store_state.hpp"

namespace troupe::mqtt {

class session_feed {
public:
  explicit session_feed(store_state& state) : s_(state) {}

  /// True if readers are left for the next turn.
  bool run(step_budget& budget);
  /// The message that a reader waits for; another thread has to read it.
  std::optional<stream_seq> missing() const { return missing_; }
  /// That read is over.
  void on_read();
  /// The channel's window has room again.
  void on_room(channel_peer& peer);

private:
  /// A reader's turn ends after so many messages.
  static constexpr size_t slice = 256;

  enum class halt : uint8_t { none, idle, slice_over, disk, window };
  struct list_head {
    std::span<listed_message> rest;
    subscribed_filter* filter = nullptr;
    uint64_t key() const { return rest.empty() ? UINT64_MAX : rest[0].key; }
  };

  halt feed(stored_session& session);
  halt repeat_flights(stored_session& session);
  halt send_own(stored_session& session);
  halt send_withheld(stored_session& session);
  halt send_listed(stored_session& session);
  /// The messages of `heads_` below the first of the other filters.
  halt send_heads(stored_session& session);
  halt deal_withheld(shared_group& group);
  halt deal(shared_group& group);
  stored_session* next_member(shared_group& group, const rights_set* denied = nullptr);
  /// Whether the next message may go.
  halt check(const stored_session& session);
  /// Puts the message into the channel's batch. Nothing with `halt::none`: it is gone.
  std::pair<halt, std::optional<uint32_t>> place(channel_peer& to, stream_seq seq);
  /// Begins a flight, unless the message is gone.
  halt send(stored_session& session, stream_seq seq, uint8_t qos, const shared_group* group);

  store_state& s_;
  step_budget* budget_ = nullptr;
  size_t left_ = 0; // of the slice
  std::vector<list_head> heads_;
  std::vector<reader_number> at_disk_;
  std::optional<stream_seq> missing_;
};

} // namespace troupe::mqtt
