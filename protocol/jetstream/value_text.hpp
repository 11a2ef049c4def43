// Numbers and durations in headers, subjects and acks, as the Go server reads them.
//
// Pure, without allocation. config/duration.hpp says what is wrong with a duration, which nobody
// asks for here.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe {

/// Go's time.ParseDuration: "10s", "1h30m", "1.5ms", in nanoseconds. Nothing for what is no
/// duration.
std::optional<int64_t> parse_duration_text(std::string_view text);

/// A sequence, of digits alone. What is none reads as the largest number, which no message has; one
/// that is too large wraps around.
uint64_t parse_sequence_text(std::string_view text);

/// Digits alone; nothing for any other text and for a number beyond 64 bits.
std::optional<uint64_t> parse_exact_number(std::string_view text);

} // namespace troupe
