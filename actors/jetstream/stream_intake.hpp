// The entry of published messages and of the time into a stream.
//
// Place in the flow: stream_actor calls publish() for each message and advance() when next_due()
// has come. Both change the stream_core and append to `out` all that has to be published once those
// changes are committed: PubAcks, acks of batches, republished messages and advisories.
//
// Pure; times are nanoseconds since 1970. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "actors/jetstream/held_answers.hpp"
#include "actors/jetstream/stream_core.hpp"
#include "actors/jetstream/stream_requests.hpp"
#include "protocol/jetstream/pub_ack.hpp"

namespace troupe::jetstream {

struct published_message {
  std::string_view subject, reply, headers, body;
};

/// Waits for the disk, so another thread has to call it. May outlive the stream.
using blocking_work = std::function<void()>;

class stream_intake {
public:
  stream_intake(stream_core& core, const stream_facts& facts);

  void publish(const published_message& m, std::int64_t now, held_answers& out);
  /// Answers a message that the actor cannot take.
  void refuse(std::string_view reply, const api_error& why, held_answers& out);
  /// The text that replaces each `stored` answer after a failure of the disk.
  std::string refusal(const api_error& why) const;

  /// When advance() has something to do; `never_due` if it has not. Any change may move it. Cheap.
  std::int64_t next_due() const { return core_.next_due(); }
  /// Does a bounded part of the work that is due. If it returns work, the next call has to wait
  /// until that has run.
  blocking_work advance(std::int64_t now, held_answers& out);

private:
  stream_core& core_;
  pub_ack_writer acks_;
  std::string text_; // of a PubAck
};

} // namespace troupe::jetstream
