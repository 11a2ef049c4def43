// The condition under which `$MQTT_rmsgs` stores a will: no other connection has retained a message
// on its topic since the will became due. The condition travels as a header of the will. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::mqtt {

/// Times are Unix milliseconds by the clock of the server that publishes the will.
struct will_condition {
  uint64_t connection = 0; // its own retained messages are never newer than its will
  int64_t due_ms = 0;      // the connection has ended then, or later
  int64_t sent_ms = 0;     // of this write to the stream

  bool operator==(const will_condition&) const = default;
};

/// The most that `with_will_condition` adds.
inline constexpr size_t will_condition_line_bytes = 80;

std::string with_will_condition(std::string_view block, const will_condition& condition);
std::string without_will_condition(std::string_view block);
std::optional<will_condition> will_condition_of(std::string_view block);

/// Returns a record's block without the condition and the connection, for a message that leaves no
/// room for them. Such a record neither supersedes a will nor is superseded.
std::string without_will_lines(std::string_view block);
/// Returns the bytes of those lines, but no more than a server writes.
size_t will_lines_bytes(std::string_view block);

/// Returns whether the topic's record, with this block and time, is a newer state than the will.
/// Another will is none, since devices may share a topic for their wills. `stored_ms` and `now_ms`
/// are by the stream's clock.
bool supersedes_will(std::string_view record_block, int64_t stored_ms, const will_condition& will,
                     int64_t now_ms);
/// Returns the text for the log.
std::string describe_superseded_will(std::string_view subject);

} // namespace troupe::mqtt
