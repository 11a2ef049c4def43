// The fast batches of a stream. Each message is stored as it comes; the publisher gets one ack for
// a window of messages, a report of each gap and error, and a PubAck at the end.
//
// Pure. Owned by stream_intake.
#pragma once

#include <cstdint>
#include <string_view>

#include "actors/jetstream/stream/fast_batch_state.hpp"
#include "actors/jetstream/stream/open_batches.hpp"
#include "actors/jetstream/stream/publish_replies.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "protocol/jetstream/fast_batch.hpp"

namespace troupe::jetstream {

class fast_batches {
public:
  fast_batches(stream_core& core, publish_replies& replies, batch_limits& limits,
               batch_usage& account);

  /// `control`: the publisher's reply subject, which ends in `.$FI`. The caller answers a refusal,
  /// or repeats after `needs_read`.
  objection publish(incoming_message& m, std::string_view control, const reply_target& reply,
                    std::int64_t now);

  std::vector<open_fast_batch> all() const;
  /// Of an earlier leader, whose messages are all committed.
  void resume(const open_fast_batch& one, std::int64_t now);
  /// Keeps the batches although the core has just replaced its store, which has lost no message.
  void outlast_store() {
    if (generation_ + 1 == core_.generation()) ++generation_;
  }
  std::int64_t next_due() const { return open_.next_due(); }
  void expire(std::int64_t now);

private:
  /// The open batches of a stream share this many messages between two acks.
  static constexpr std::uint64_t shared_window = 500;

  using batch = fast_batch_state;
  /// One message with its batch.
  struct arrival {
    batch& of;
    const fast_batch_reply& asked;
    const reply_target& reply;
  };

  batch* open(const fast_batch_reply& asked, std::int64_t now);
  bool reach(const arrival& a, std::uint64_t next);
  void on_ping(const arrival& a);
  void on_message(const arrival& a, const publish_result& how);
  bool acknowledge_window(const arrival& a);
  void finish(const arrival& a);

  stream_core& core_;
  publish_replies& replies_;
  open_batches<batch> open_;
  const batch_prefix nothing_staged_{};
  std::uint64_t generation_ = 0; // of the core, when the batches were opened
};

} // namespace troupe::jetstream
