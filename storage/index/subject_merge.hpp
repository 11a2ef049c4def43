// Merges the sorted subjects of segment summaries: a tree of losers with offset-value coding.
//
// Each contestant carries a code that says where and how it differs from the subject that beat it,
// so most matches compare two numbers and no text. Subjects that count upwards come in runs from
// one segment, which need no matches at all.
//
// Pure. Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/index/subject_table.hpp"
#include "storage/segment/segment.hpp"

namespace troupe::storage {

/// Reads segment_summary::subjects.
struct subject_cursor {
  segment* in = nullptr; // null for the merged subjects of several
  stream_seq first{};    // of the segment
  bool has_removals = false;
  std::string encoded{};
  size_t at = 0;
  std::string buffer{};
  std::string_view subject{};
  subject_table::entry entry{};
};

class subject_merge {
public:
  /// In the order of their segments; at least one.
  explicit subject_merge(std::vector<subject_cursor> cursors);

  /// At the smallest subject, of equal ones that of the oldest segment; null at the end.
  const subject_cursor* front() const {
    return tree_[0].code == exhausted ? nullptr : &cursors_[tree_[0].cursor];
  }
  /// True if the subject is the same again.
  bool step();

private:
  static constexpr uint64_t exhausted = ~uint64_t{0};
  struct contestant {
    uint64_t code = 0;
    uint32_t cursor = 0;
  };

  contestant advance(uint32_t cursor);
  /// Returns the winner, and leaves the loser in `node`.
  contestant play(contestant& node, contestant other) const;
  contestant play_by_text(contestant& node, contestant other) const;
  contestant winner_below(size_t node);

  std::vector<subject_cursor> cursors_;
  std::vector<contestant> tree_; // the winner, then the loser of each match
  /// The lowest code of those that the winner has beaten; 0 unless it has won twice in a row.
  uint64_t runner_up_ = 0;
};

} // namespace troupe::storage
