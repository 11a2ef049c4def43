// Finds the matching messages from a sequence on without visiting any message before it.
//
// The chains of subjects lead only forward, so the scan goes backward over the slots: a slot
// matches if it is the `last` of a matching subject, or leads to a match. That costs O(matching
// subjects + sequences from the start on), one bit for each of those sequences, and no read.
//
// The index may change between the steps. A chain that is relinked can hide its subject from the
// scan, which then gives up; a subject_walk has to do the rest.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "storage/index/subject_walk.hpp"

namespace troupe::storage {

/// Whether the owner of a search tells it of each append and removal of a matching message.
enum class change_reports : uint8_t { reported, unreported };

class backward_scan {
public:
  enum class outcome : uint8_t { more, done, given_up };

  /// Returns the steps that a scan from `from` takes beside those for its subjects, or
  /// subject_walk::unlimited if it would take too much memory.
  static uint64_t price(const message_index& index, stream_seq from);

  /// Returns the scan for a walk that has reached its limit. Returns nothing while the stream's
  /// scans would take more memory than its slots; then the walk gets a new limit.
  static std::optional<backward_scan> take_over(subject_walk& walk, const message_index& index,
                                                stream_seq from, change_reports told);

  /// Takes about `at_most` steps, and calls `found` for each match, the newest first. The filters
  /// stay the same. A match may lie before `marks.live` if that has passed `from` meanwhile.
  outcome advance(const message_index& index, const subject_filters& filters, size_t at_most,
                  const std::function<void(stream_seq)>& found);
  /// Notes a new matching message.
  void on_append(stream_seq sequence) { note_match(sequence); }
  /// Returns whether the scan will not come to this sequence any more.
  bool has_passed(stream_seq sequence) const { return has_lasts_ && sequence >= position_; }

private:
  /// The bits of so many sequences take 1 MiB.
  static constexpr uint64_t max_sequences = 1 << 23;

  backward_scan(const message_index& index, stream_seq from, change_reports told);

  uint64_t relinks(const message_index& index) const;
  bool note_lasts(const message_index& index, const subject_filters& filters, size_t at_most);
  void scan_segment(const message_index& index, size_t at_most,
                    const std::function<void(stream_seq)>& found);
  void note_match(stream_seq sequence);
  bool is_match(stream_seq sequence) const {
    const uint64_t bit = sequence - from_; // wraps for an earlier sequence
    return bit / 64 < matches_.size() && (matches_[bit / 64] >> bit % 64 & 1) != 0;
  }

  std::shared_ptr<const void> counted_; // message_index::scans
  subject_walk walk_;
  /// One bit for each sequence from from_ on: its slot is known to have a matching subject.
  std::vector<uint64_t> matches_;
  stream_seq from_;
  /// Lies behind all matches until has_lasts_. Then the slots from here on have been visited.
  stream_seq position_;
  change_reports told_;
  uint64_t relinks_; // at the beginning
  bool has_lasts_ = false, is_too_long_ = false;
};

} // namespace troupe::storage
