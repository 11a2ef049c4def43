// The handover group in which a stream of a cluster takes publishes, and the stamps that number
// them. docs/internals/replicas.md has the protocol.
//
// Pure. The readers are safe on any text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

inline constexpr std::string_view publish_group_prefix = "_sys_.p.";
/// A short subscription in this group says that no next leader will want the filter.
inline constexpr std::string_view end_group_prefix = "_sys_.e.";
inline constexpr std::string_view probe_prefix = "$NRG.T.P.";

/// Also with a stamp.
constexpr bool is_publish_group(std::string_view queue) {
  return queue.starts_with(publish_group_prefix);
}
constexpr bool is_end_group(std::string_view queue) { return queue.starts_with(end_group_prefix); }

std::string publish_group(std::uint64_t stream);
/// Returns the publish group in which a stream takes the messages of one stream import, in the
/// exporting account. `group` is the stream's own.
std::string import_group(std::string_view group, std::uint64_t import);
constexpr bool is_import_group(std::string_view queue) {
  return is_publish_group(queue) && queue.find('-') != std::string_view::npos;
}
/// Each takes a publish group or an end group.
std::string publish_group_of(std::string_view group);
std::string end_group_of(std::string_view group);
/// The leader subscribes to it in the group. Senders stamp while they see that.
std::string publish_probe_subject(std::string_view group);
/// Nothing is published here. The node with this id subscribes while it serves the group's stream.
std::string leader_subject_of(std::string_view group, std::string_view node);
std::string receipt_subject(std::uint64_t sender);

struct publish_stamp {
  std::uint64_t sender = 0;
  std::uint64_t number = 0;   // 0: the message has no stamp
  std::uint64_t previous = 0; // has to be taken first; the sender has given up those between
  std::uint64_t floor = 0;    // the sender has answered all numbers below
  /// Of a repeat: the only leadership that may take it. Of a probe: its serial number.
  std::uint64_t tag = 0;
  bool operator==(const publish_stamp&) const = default;
  bool is_valid() const {
    return sender != 0 && number <= INT64_MAX && previous < number && floor != 0 && floor <= number;
  }
};
void fields(auto& io, publish_stamp& x) { io(x.sender, x.number, x.previous, x.floor, x.tag); }

/// Behind the name of a group. A server that knows no stamps then finds no such group, so it cannot
/// deliver the message without its stamp.
void append_stamp(std::string& name, const publish_stamp& stamp);
/// The name of any queue group, without a stamp.
constexpr std::string_view without_stamp(std::string_view name) {
  return is_publish_group(name) ? name.substr(0, name.find(':')) : name;
}
/// `text`: the rest of a name behind `without_stamp`.
std::optional<publish_stamp> read_stamp(std::string_view text);

} // namespace troupe
