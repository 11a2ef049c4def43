// Which sequences of one segment have a message. The set stores the others, the *gaps*: as ranges,
// or as a bit for each sequence once that is smaller.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "storage/sequence_range.hpp"

namespace troupe::storage {

class gap_set {
public:
  /// Has no messages. Later ones lie less than 2^32 behind `first`.
  explicit gap_set(stream_seq first) : first_(first) {}

  /// Adds messages behind all others. Only before seal().
  void append(sequence_range messages);
  /// Chooses the smaller form, and gives back spare memory.
  void seal();
  /// Turns a message into a gap. O(ranges), which are at most a 64th of the sequences.
  void remove(stream_seq message);
  void remove(sequence_range messages);

  uint64_t messages() const { return messages_; }
  /// Returns the sequence behind the last message that was appended.
  stream_seq end() const { return first_ + span_; }
  bool has_message(stream_seq sequence) const;
  /// Returns the first message at or after a sequence.
  std::optional<stream_seq> next_message(stream_seq from) const {
    const uint64_t at = distance_of_next(from);
    return at < span_ ? std::optional{first_ + at} : std::nullopt;
  }
  /// Returns the first sequence without a message at or after `from`.
  stream_seq next_gap(stream_seq from) const;
  std::optional<stream_seq> last_message() const;
  /// Returns its messages from a sequence on, joined.
  std::vector<sequence_range> ranges(stream_seq from = {}) const;
  /// Counts the messages from `from` up to but without `end`. O(ranges).
  uint64_t messages_between(stream_seq from, stream_seq end) const;
  /// Returns whether each message of `other` at or after `from` is one here too.
  bool covers(const gap_set& other, stream_seq from) const;

  size_t memory() const { return 8 * (ranges_.capacity() + bits_.capacity()); }

private:
  /// Distances from first_; both are gaps.
  struct range {
    uint32_t first, last;
  };

  uint64_t distance_of(stream_seq sequence) const;
  /// The distance of next_message(); span_ if there is none.
  uint64_t distance_of_next(stream_seq from) const;
  /// The first range that does not end before the distance.
  std::vector<range>::const_iterator range_from(uint64_t distance) const;
  /// The first distance from `from` on whose bit is as wanted; span_ if there is none.
  uint64_t next_bit(uint64_t from, bool is_gap) const;
  void use_bits_if_smaller();

  stream_seq first_;
  uint64_t span_ = 0, messages_ = 0;
  std::vector<range> ranges_;  // ascending, and no two touch
  std::vector<uint64_t> bits_; // set for a gap; if there are any, there are no ranges
};

} // namespace troupe::storage
