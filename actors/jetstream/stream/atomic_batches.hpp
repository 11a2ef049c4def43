// The atomic batches of a stream. Their messages wait in memory; the commit checks all of them and
// then stores all of them within one write job, which the store recovers whole or not at all.
//
// Pure. Owned by stream_intake.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/stream/open_batches.hpp"
#include "actors/jetstream/stream/publish_replies.hpp"
#include "actors/jetstream/stream/staged_batch.hpp"
#include "actors/jetstream/stream/stream_core.hpp"

namespace troupe::jetstream {

class atomic_batches {
public:
  atomic_batches(stream_core& core, publish_replies& replies, batch_limits& limits,
                 batch_usage& account);
  ~atomic_batches() { shared_bytes_.add(-staged_bytes_); }

  /// A message with `Nats-Batch-Id`. The caller answers a refusal, or repeats after `needs_read`.
  objection publish(incoming_message& m, const reply_target& reply, std::int64_t now);

  bool has_open() const { return open_.size() > 0; }
  std::int64_t next_due() const { return open_.next_due(); }
  void expire(std::int64_t now, held_answers& out);

  /// Closes them all, for `resume` of the stream's next leader.
  staged_batches take_all();
  /// Skips a batch whose id is open, or that the limits have no room for.
  void resume(staged_batches all, std::int64_t now);

private:
  static constexpr std::int64_t max_stream_bytes = 128 << 20;

  using batch = staged_batch;

  objection admit(const std::string& id, const batch& to, incoming_message& m, std::uint64_t seq,
                  std::int64_t now, held_answers& out);
  objection check_count(const incoming_message& m, std::uint64_t seq) const;
  publish_result commit(const batch& staged, const incoming_message& last, std::int64_t now,
                        held_answers& out);
  void count_bytes(std::int64_t more);

  stream_core& core_;
  publish_replies& replies_;
  batch_limits& limits_;
  batch_counter shared_bytes_;
  open_batches<batch> open_;
  std::int64_t staged_bytes_ = 0;
};

} // namespace troupe::jetstream
