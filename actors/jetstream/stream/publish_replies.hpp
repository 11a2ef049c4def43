// Writes the answers of a stream to its publishers, and its advisories about their batches.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/jetstream/commit/held_answers.hpp"
#include "actors/jetstream/stream/incoming_message.hpp"
#include "actors/jetstream/stream/sender_table.hpp"
#include "protocol/jetstream/pub_ack.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {

/// The reply subject of one message, empty if it gets no answer, and where answers wait.
struct reply_target {
  std::string_view subject;
  held_answers& out;
  sender_table* senders = nullptr; // takes the answers to a stamped message
  const publish_stamp* stamp = nullptr;

  void send(answer_kind kind, std::string_view body, std::string_view headers = {}) const {
    if (subject.empty()) return;
    if (senders != nullptr) senders->add_answer(*stamp, headers, body, kind == answer_kind::stored);
    else out.add(kind, subject, headers, body);
  }
};

class publish_replies {
public:
  publish_replies(const std::string& stream, const std::string& domain)
      : acks_(stream, domain), stream_(stream), domain_(domain) {}

  /// The PubAck of a single message.
  void acknowledge(const reply_target& to, const publish_result& how, std::string_view counter);
  /// The PubAck of a batch, whose last message had the result `last`.
  void commit(const reply_target& to, const publish_result& last, std::string_view batch,
              std::uint64_t count);
  void refuse(const reply_target& to, const api_error& why) const;
  std::string refusal(const api_error& why) const;
  void announce_abandoned(std::string_view batch, std::string_view reason, std::int64_t now,
                          held_answers& out);

private:
  pub_ack_writer acks_;
  std::string stream_, domain_;
  std::string text_; // of a PubAck
  nuid ids_;
};

} // namespace troupe::jetstream
