// Finds the messages that match some filters, one after the other.
//
// Reading on is cheap where many messages match; the subject table is cheap where few subjects do.
// The search does both in turn: each message that it reads in vain pays for steps in the table, and
// a pass over the table yields many matches at once. So it costs a small multiple of the cheaper
// way. In paged segments their lists stand in for the table.
//
// Owned by the store's thread. The store may change between the calls.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "storage/index/index_searches.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

class match_search {
public:
  /// `most_ahead`: how many matches it may keep for later calls.
  explicit match_search(size_t most_ahead = 4096) : most_ahead_(most_ahead) {}

  /// The first match at or after `from`, within about `at_most` steps. The filters stay the same,
  /// and `from` never falls. A damaged message is found like any other; one that the disk does not
  /// give is `needs_read`, unless the table shows that it does not match. No match is before the
  /// sequence of a miss.
  search_result next(const stream_store& store, const subject_filters& filters, stream_seq from,
                     size_t at_most);
  /// Call it for a match while that is in the store: it leads to the next one of its subject.
  void on_taken(const stream_store& store, const subject_filters& filters, stream_seq sequence);

private:
  static constexpr size_t first_price = 8, highest_price = 256;

  std::optional<search_result> next_of_subject(const message_index& index,
                                               const subject_filters& filters,
                                               stream_seq from) const;
  void search_table(const message_index& index, const subject_filters& filters, stream_seq from,
                    size_t at_most);

  walk_outcome search_pages(page_reader& pages, const subject_filters& filters, stream_seq from,
                            size_t at_most);
  /// Turns the credit into steps for a pass.
  size_t spend_credit(size_t at_most);

  size_t most_ahead_, wanted_ahead_ = 4;
  std::vector<stream_seq> ahead_; // descending: all matches before ahead_end_
  stream_seq ahead_end_{};
  std::optional<first_search> pass_;
  std::optional<paged_first_search> paged_pass_;
  group_sieve sieve_;
  size_t credit_ = 0;                // reads in vain since the last steps in the table
  size_t price_ = first_price;       // of the next ones; it grows so that a long pass pauses seldom
  stream_seq taken_{}, following_{}; // neighbours in the only subject
};

} // namespace troupe::storage
