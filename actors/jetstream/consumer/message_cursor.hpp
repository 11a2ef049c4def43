// A consumer's place in its stream: finds the next message that passes the filters, and knows
// exactly how many are left. Key-value clients hang if that number is too high.
//
// The count is taken from the store's index once, in O(matching subjects), and then follows each
// append and removal. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/subject/filter_set.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

class message_cursor {
public:
  /// No filters: every message. seek() follows.
  message_cursor(const storage::stream_store& store, std::vector<std::string> filters);

  /// Goes to `from`. With `last_per_subject`, only each subject's newest message counts among
  /// those that the stream has now.
  void seek(stream_seq from, bool last_per_subject);

  /// At least one.
  const std::vector<std::string>& filters() const { return filters_; }
  bool takes_all() const { return takes_all_; }
  bool matches(std::string_view subject) const { return takes_all_ || set_.contains(subject); }
  /// Earlier messages have been delivered or passed over.
  stream_seq position() const { return position_; }
  std::uint64_t remaining() const { return remaining_; }

  /// The next message; it stays the next one until pass().
  storage::search_result peek();
  void pass(stream_seq seq);

  // Changes of the stream. The first two are called for matching subjects only.
  void on_append(stream_seq seq);
  void on_remove(stream_seq seq);
  void on_remove_before(stream_seq seq);

private:
  template <class F>
  void for_each_match(F&& visit) const;
  void count_from_search();
  storage::search_result search();

  const storage::stream_store* store_;
  std::vector<std::string> filters_;
  filter_set set_;
  bool takes_all_;

  stream_seq position_{};
  std::vector<stream_seq> listed_; // of last_per_subject: before search_, the next one last
  stream_seq search_{};            // no unlisted message before it is left
  bool search_is_match_ = false;
  std::uint64_t remaining_ = 0;
};

} // namespace troupe::jetstream
