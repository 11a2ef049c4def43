// A word between servers of this kind: who publishes to a subject is to wait, or may go on.
//
// It travels as an RMSG whose subject no client can name or receive, for it has an empty token.
// Servers of other kinds are not sent any.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/peer/parser.hpp"

namespace troupe {

struct pace_signal {
  uint32_t flow = 0; // `flow_of` the subject
  bool waits = false;
  bool operator==(const pace_signal&) const = default;
};

/// No subject has this flow: the signal says that all holds of the sender are still wanted.
inline constexpr pace_signal pace_renewal{256, true};

inline constexpr std::string_view pace_subject = "$SYS..PACE";
inline constexpr std::string_view troupe_runtime = "troupe "; // how `go` in INFO begins

/// What messages of one subject have in common on a route; one of 256 numbers, the same on both
/// servers. Looks at both ends of the subject alone: it is worked out for each message.
inline uint32_t flow_of(std::string_view subject) {
  uint64_t front = 0, back = 0;
  const size_t n = std::min(subject.size(), sizeof front);
  std::memcpy(&front, subject.data(), n);
  std::memcpy(&back, subject.data() + subject.size() - n, n);
  const uint64_t mixed = (front ^ (back << 7 | back >> 57) ^ subject.size()) * 0x9e3779b97f4a7c15;
  return static_cast<uint32_t>(mixed >> 56);
}

inline std::string pace_line(const pace_signal& signal) {
  const std::string text = (signal.waits ? "+" : "-") + std::to_string(signal.flow);
  return "RMSG $SYS " + std::string(pace_subject) + ' ' + std::to_string(text.size()) + "\r\n"
         + text + "\r\n";
}

/// Nothing: it is a message like any other, or no signal that this server understands.
inline std::optional<pace_signal> read_pace_signal(const peer_op& message) {
  const std::string_view text = message.payload;
  if (message.subject != pace_subject || text.size() < 2 || (text[0] != '+' && text[0] != '-'))
    return std::nullopt;
  pace_signal out{0, text[0] == '+'};
  const char* const end = text.data() + text.size();
  const auto got = std::from_chars(text.data() + 1, end, out.flow);
  if (got.ec != std::errc{} || got.ptr != end || out.flow > pace_renewal.flow) return std::nullopt;
  return out;
}

} // namespace troupe
