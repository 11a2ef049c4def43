// The messages of counter streams: `Nats-Incr` comes in, the body `{"val":"12"}` is stored.
//
// Pure. Numbers are decimal texts of any length; the work is linear in it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

inline constexpr std::string_view counter_sources_header = "Nats-Counter-Sources";

/// Digits, with or without a sign.
bool is_counter_number(std::string_view text);
/// Without a plus and leading zeros. A text that is no number counts as 0.
std::string add_counter_numbers(std::string_view a, std::string_view b);
std::string subtract_counter_numbers(std::string_view a, std::string_view b);

struct counter_message {
  std::string_view headers, body;
};

struct counter_update {
  std::string headers, body; // to be stored
  std::string value;
};

/// Applies `incoming` to the last message of its subject. A message from a source carries the total
/// of that source; the counter changes by the difference to the total in `Nats-Counter-Sources`.
/// Nothing if one of the messages is no counter.
std::optional<counter_update> update_counter(std::string_view subject,
                                             const counter_message& incoming,
                                             const std::optional<counter_message>& last);

} // namespace troupe
