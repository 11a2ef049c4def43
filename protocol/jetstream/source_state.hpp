// What a stream keeps of one source, and its line in the stream's checkpoint:
//
//   <a value of Nats-Stream-Source> <anchor's sequence> <anchor's time> <start> <edit> <since>
//
// A stored line may end after the header's value. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/history_check.hpp"
#include "protocol/jetstream/source_header.hpp"

namespace troupe {

/// How far a source has come behind the sources that an edit has replaced by it.
enum class source_edit : uint8_t {
  none,    // it has replaced none, or has passed their positions
  pending, // it has their oldest position, and no consumer yet
  begun,   // it leaves out the messages that they have copied
};

struct source_state {
  std::string key, identity{};
  history_position at{};
  std::string start{}; // source_start() of its configuration; empty if that is not known
  source_edit edit = source_edit::none;
  /// The floor of a durable consumer at the last edit. Up to it, the position does not cover the
  /// subjects that the edit has added.
  uint64_t since = 0;

  /// Takes the position from the header of a later copy.
  void advance_to(const source_position& copied);
  bool operator==(const source_state&) const = default;
};

/// Returns `opt_start_seq` and `opt_start_time` as one word.
std::string source_start(const stream_source& source);
/// Returns the part of a source_key() that names the stream and the API's prefix.
std::string_view origin_in_key(std::string_view key);
/// Returns whether a filter of the source with this key matches the subject.
bool key_matches(std::string_view key, std::string_view subject);

std::string write_source_state(const source_state& state);
std::optional<source_state> read_source_state(std::string_view line);

/// The first characters of a checkpoint's other lines. No stream's name has them.
inline constexpr char replaced_source_prefix = '>', origin_consumer_prefix = '.';
/// Before the key of a source whose position is still being searched.
inline constexpr char unplaced_source_prefix = '*';

/// Removes the lines that name consumers. A server sends requests to their subjects, so they must
/// not come from an archive.
std::string without_origin_consumers(std::string_view checkpoint);

} // namespace troupe
