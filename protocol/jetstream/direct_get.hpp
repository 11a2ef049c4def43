// DIRECT.GET: messages of a stream as messages, without JSON. What went wrong is a status in the
// answer's headers.
//
// Pure. Unknown fields of requests are ignored here, as on the Go server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/message_requests.hpp"

namespace troupe {

/// More subjects than that are refused: `413 Too Many Results`.
inline constexpr size_t max_direct_get_subjects = 1024;

/// The status that a request is refused with: 408, "Bad Request".
struct direct_get_refusal {
  unsigned status = 0;
  std::string_view description;
};

/// `$JS.API.DIRECT.GET.<stream>`
std::optional<direct_get_refusal> read_direct_get(std::string_view body, message_get_request& out,
                                                  size_t size_factor = 1);
/// `$JS.API.DIRECT.GET.<stream>.<subject>`: the last message of `subject`.
std::optional<direct_get_refusal> read_direct_get(std::string_view subject, std::string_view body,
                                                  message_get_request& out);

/// A message's place in an answer to a request with `batch` or `multi_last`.
struct direct_get_place {
  uint64_t num_pending = 0; // messages that match and come after this one
  uint64_t last_seq = 0;    // of the message before it in this answer; 0: it is the first
};

/// The header block that `message` is sent with: its own and what tells where it comes from.
void write_direct_get_headers(std::string& block, std::string_view stream,
                              const stored_message& message,
                              const std::optional<direct_get_place>& place = std::nullopt);

/// The same for a republished message. `previous`: the sequence before it on its subject.
void write_republish_headers(std::string& block, std::string_view stream,
                             const stored_message& message, uint64_t previous, bool headers_only);

/// The block of the message that ends such an answer. `up_to_seq`: with `multi_last` only.
std::string direct_get_end(const direct_get_place& end,
                           std::optional<uint64_t> up_to_seq = std::nullopt);

} // namespace troupe
