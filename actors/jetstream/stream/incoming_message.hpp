// A message on its way into a stream, and its outcome.
//
// Pure. A message borrows its bytes until a part is rewritten, so a plain one allocates nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

enum class message_origin : uint8_t {
  client,
  mirror,
  source,
  schedule,
  marker,  // of a subject whose last message has expired
  redrive, // the job of a dead letter: its subject is final, and its id is no duplicate
};

class incoming_message {
public:
  /// Drops the headers that a stream does not store.
  incoming_message(message_origin from, std::string_view to, std::string_view block,
                   std::string_view data)
      : origin(from), subject(to), headers(block), body(data) {
    if (!headers.empty()) clean_headers();
  }
  incoming_message(const incoming_message&) = delete;
  incoming_message& operator=(const incoming_message&) = delete;

  void set_subject(std::string text) { subject = subject_ = std::move(text); }
  void set_headers(std::string block);
  void set_body(std::string text) { body = body_ = std::move(text); }
  /// It comes from another stream, which may then remove it.
  bool is_moved() const {
    if (origin == message_origin::client) return !headers.empty() && is_letter();
    return origin != message_origin::schedule && origin != message_origin::marker;
  }

  message_origin origin;
  std::string_view subject, headers, body;
  publish_headers said;

  // Set by the checks.
  std::string counter_value;
  bool is_wanted = true; // false: interest retention skips it

private:
  void clean_headers();
  bool is_letter() const;

  std::string subject_, headers_, body_;
};

struct publish_result {
  enum class outcome : uint8_t {
    stored,
    skipped, // no consumer wants it: it has used up its sequence
    duplicate,
    refused,
    /// Nothing has changed; repeat the call once another thread has read message `seq`. A
    /// rollup that is under way has no `seq`.
    needs_read,
  };
  outcome what = outcome::stored;
  stream_seq seq{};               // of the message, or of the one that had its id before
  std::optional<api_error> why{}; // refused

  static publish_result refusal(api_errc code) {
    return {outcome::refused, {}, make_api_error(code)};
  }
  static publish_result refusal(api_errc code, std::string_view detail) {
    return {outcome::refused, {}, make_api_error(code, detail)};
  }
};

/// The reason why a message is not stored; nothing if a check has passed.
using objection = std::optional<publish_result>;

} // namespace troupe::jetstream
