// The bytes of a group list: the merged lists of neighbouring paged segments, its *members*, less
// their removed messages. docs/internals/index-files.md specifies them.
//
// The list has one run for each subject, with a bit for each member that has the subject. Its pages
// and directory are those of an index file, so run_reader and run_walk read them.
//
// Pure. Decoders are safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/index/index_format.hpp"
#include "storage/segment/segment.hpp"

namespace troupe::storage {

/// A run has one bit for each.
constexpr uint64_t max_group_members = 64;

/// Neighbours in message_index::segments.
struct member_range {
  std::deque<std::shared_ptr<segment>>::const_iterator first, behind;

  auto begin() const { return first; }
  auto end() const { return behind; }
  bool empty() const { return first == behind; }
  const segment& front() const { return **first; }
};

/// Returns the identity of the list of just these segments, with just their present messages.
/// O(ranges of messages).
std::string group_identity(const member_range& members);

/// Merges the lists of the members, the oldest first. It keeps two encoded lists in memory.
class group_encoder {
public:
  /// Adds messages of the present member, as distances from the first member's first sequence. Its
  /// subjects ascend.
  void add(std::string_view subject, uint32_t count, uint32_t first, uint32_t last);
  void end_member();
  /// Returns the size of the list so far, after end_member().
  size_t bytes() const { return merged_.size(); }
  /// Returns the whole file.
  std::string encode(std::string_view identity, const data_key* key);

private:
  struct run {
    uint32_t count = 0, first = 0, last = 0;
    uint64_t members = 0;
  };

  static run run_of(const run_reader& in) { return {in.count, in.first, in.last, in.members}; }
  /// Appends a run to `next_`.
  void put(std::string_view subject, const run& one);
  /// Appends the open run, and those of the earlier members that come before `subject`.
  void put_before(std::optional<std::string_view> subject);

  std::string merged_; // the earlier members
  run_reader earlier_{{}, true};
  bool has_earlier_ = false; // that reader stands at a run
  std::string next_;         // with the present member
  std::string written_;      // the last subject in it
  std::string subject_;      // of the run that is still open
  run open_;
  uint64_t member_ = 1; // its bit
};

/// Returns nothing unless the bytes begin a group list.
std::optional<index_prefix> decode_group_prefix(std::string_view bytes);
/// Decodes an opened head.
std::optional<index_head> decode_group_head(std::string_view page);

} // namespace troupe::storage
