// The headers of a dead letter, and of one that is sent back. Pure.
//
// The message keeps its own headers. Those that begin with `Nats-` would be orders to the next
// stream, so they get a prefix.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

struct dead_letter_origin {
  std::string_view stream, consumer, subject;
  std::uint64_t sequence = 0;
  std::int64_t time = 0; // at which the stream stored it
  std::uint32_t deliveries = 0;
  std::string_view reason;
};

inline constexpr std::string_view dead_stream_header = "Troupe-Dead-Stream";
inline constexpr std::string_view dead_consumer_header = "Troupe-Dead-Consumer";
inline constexpr std::string_view dead_subject_header = "Troupe-Dead-Subject";
/// The letter's sender may not publish to its origin: see `dead_letter_access.hpp`.
inline constexpr std::string_view dead_claimed_header = "Troupe-Dead-Claimed";

/// With a `Nats-Msg-Id` that is the same for each attempt.
std::string dead_letter_headers(std::string_view own, const dead_letter_origin& from);
/// Those of the letter's job. Orders that must not act twice keep their prefix.
std::string redriven_headers(std::string_view letter);
/// The same text for all letters of one message of a stream; empty if the letter does not say.
std::string original_of_letter(std::string_view letter);
bool is_letter_of_schedule(std::string_view letter);

/// What a stream answers to a publish.
struct publish_verdict {
  bool is_stored = false;
  std::string refusal; // if it is not
};
/// Nothing: no stream wrote this answer.
std::optional<publish_verdict> read_publish_answer(std::string_view headers, std::string_view body);

} // namespace troupe
