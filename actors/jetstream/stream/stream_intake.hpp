// The entry of published messages and of the time into a stream.
//
// Place in the flow: stream_actor calls publish() for each message and advance() when next_due()
// has come. Both change the stream_core and append to `out` all that has to be published once those
// changes are committed: PubAcks, acks of batches, republished messages and advisories.
//
// Pure; times are nanoseconds since 1970. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/commit/held_answers.hpp"
#include "actors/jetstream/requests/stream_requests.hpp"
#include "actors/jetstream/stream/atomic_batches.hpp"
#include "actors/jetstream/stream/fast_batches.hpp"
#include "actors/jetstream/stream/message_backlog.hpp"
#include "actors/jetstream/stream/stream_core.hpp"

namespace troupe::jetstream {

/// What the checks make of a message, for its trace.
struct publish_forecast {
  std::string subject{}; // in the stream
  bool is_skipped = false;
  std::string error{};
};

class stream_intake {
public:
  stream_intake(stream_core& core, const stream_facts& facts, const std::string& account = {});

  void publish(const published_message& m, std::int64_t now, held_answers& out);
  /// Stores nothing. A message of a batch is judged as if it came alone.
  publish_forecast forecast(const published_message& published, std::int64_t now);
  /// Answers a message that the actor cannot take.
  void refuse(const published_message& m, const api_error& why, held_answers& out);
  /// The text that replaces each `stored` answer after a failure of the disk.
  std::string refusal(const api_error& why) const { return replies_.refusal(why); }

  /// While this is on, messages that find the server at its limit wait in the backlog.
  void set_awaits_successor(bool on) { awaits_successor_ = on; }
  /// A refusal would overtake the messages that wait for a read.
  bool has_backlog() const { return !backlog_.empty(); }
  bool is_backlog_full() const { return backlog_.bytes() > max_backlog_bytes; }
  /// Returns whether publishers have to be held back, so that the backlog does not get full.
  bool is_backlog_long() const { return backlog_.bytes() > max_backlog_bytes / 4; }
  /// Returns whether messages still wait that have arrived while the core was on hold.
  bool is_catching_up() const { return left_from_hold_ > 0; }
  bool has_atomic_batches() const { return atomic_.has_open(); }
  atomic_batches& atomic() { return atomic_; }
  fast_batches& fast() { return fast_; }
  /// Hands out the messages that wait for a read, unanswered. Senders repeat the stamped ones.
  void give_back_waiting(const std::function<void(const published_message&)>& take);
  /// Refuses those messages, and returns their number.
  std::size_t refuse_waiting(const api_error& why, held_answers& out);

  /// When advance() has something to do; `never` if it has not. Any change may move it. Cheap.
  std::int64_t next_due() const;
  /// Does a bounded part of the work that is due. If it returns work, the next call has to wait
  /// until that has run.
  blocking_work advance(std::int64_t now, held_answers& out);

private:
  static constexpr std::size_t max_backlog_bytes = 32 << 20;

  bool awaits_room() const { return awaits_successor_ && !core_.usage().server_has_room(); }
  /// Returns the argument for load() if the message has to wait.
  std::optional<stream_seq> take(const published_message& published, std::int64_t now,
                                 held_answers& out);
  std::optional<stream_seq> stage(const published_message& published, std::int64_t now,
                                  held_answers& out);
  blocking_work drain_backlog(std::int64_t now, held_answers& out);
  blocking_work load(stream_seq missing);

  stream_core& core_;
  std::shared_ptr<batch_limits> limits_;
  publish_replies replies_;
  atomic_batches atomic_;
  fast_batches fast_;

  /// The first one waits for a counter's value or for its rollup; the others keep their order.
  message_backlog backlog_;
  std::size_t left_from_hold_ = 0; // the first ones of the backlog
  read_attempts backlog_reads_, core_reads_;
  std::int64_t core_paused_until_ = 0; // steady
  bool awaits_successor_ = false;
};

} // namespace troupe::jetstream
