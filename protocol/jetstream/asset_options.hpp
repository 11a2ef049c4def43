// Troupe's own options of streams and consumers: the keys `troupe.*` of their metadata.
//
// Requests refuse a malformed value. One that is stored, by an earlier release or by nats-server,
// has no effect, like an unknown key. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

inline constexpr std::string_view option_prefix = "troupe.";
inline constexpr std::string_view dead_letter_key = "troupe.dead_letter";
inline constexpr std::string_view order_by_key = "troupe.order_by";
inline constexpr std::string_view nak_backoff_key = "troupe.nak_backoff";
inline constexpr std::string_view linearizable_key = "troupe.linearizable";
inline constexpr std::string_view sync_key = "troupe.sync";
inline constexpr std::string_view pinned_key = "troupe.pinned";         // see pinned_options.hpp
inline constexpr std::string_view cold_after_key = "troupe.cold_after"; // see cold_rules.hpp
inline constexpr std::string_view local_bytes_key = "troupe.local_bytes";
inline constexpr std::array known_option_keys{dead_letter_key,  order_by_key,   nak_backoff_key,
                                              linearizable_key, sync_key,       pinned_key,
                                              cold_after_key,   local_bytes_key};

/// The tokens of a subject that make its key: bit 0 is the first one. 0: the whole subject.
enum class key_tokens : std::uint32_t {};

struct ignored_option {
  std::string key, why;
  bool is_unknown = false;
};

struct consumer_options {
  std::string dead_letter; // a subject; empty: none
  std::optional<key_tokens> order_by;
  bool nak_backoff = false;
  std::vector<ignored_option> ignored;
};

struct stream_options {
  bool linearizable = false;
  std::vector<ignored_option> ignored;
};

consumer_options options_of(const consumer_config& config);
stream_options options_of(const stream_config& config);
/// The keys that have an effect, with their values.
asset_metadata options_in_force(const consumer_config& config);
asset_metadata options_in_force(const stream_config& config);
/// O(log keys), for each turn.
bool is_linearizable(const stream_config& config);
/// Returns whether the stream has `troupe.sync=lazy`. O(log keys).
bool is_lazy_stream(const stream_config& config);

std::optional<api_error> check_options(const consumer_config& config, const stream_config& stream);
std::optional<api_error> check_options(const stream_config& config);

/// By the filters or the stream's subjects, no new message can have all tokens of
/// `troupe.order_by`.
bool lacks_key_tokens(const consumer_config& config, const stream_config& stream);

/// Whether one of the stream's subjects matches this literal one.
bool stores_subject(const stream_config& stream, std::string_view subject);

/// A dead letter must not be a request to the server, or an answer to a client.
inline bool is_closed_to_letters(std::string_view subject) {
  return subject.starts_with('$') || subject.starts_with('_');
}

/// Where the consumer sends the letter of a message with the subject `from`; empty: it sends none.
std::string dead_letter_subject(const consumer_config& config, std::string_view from);

} // namespace troupe
