// A consumer's place in its stream: finds the next message that passes the filters, and knows
// exactly how many are left. Key-value clients hang if that number is too high.
//
// The count is taken from the store's index once, in O(matching subjects), and then follows each
// append and removal. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/subject/filter_set.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

/// Counts new messages for all cursors with the same filters at once.
struct append_count {
  std::uint64_t messages = 0;
  bool is_awaited = true; // one of them may have none left, and needs its on_append()
};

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
  std::uint64_t remaining() const { return appends_->messages - passed_; }

  /// The next message; it stays the next one until pass().
  storage::search_result peek();
  void pass(stream_seq seq);

  // Changes of the stream. The first three are about matching subjects only.
  void count_by(std::shared_ptr<append_count> appends);
  /// After the message was counted, if it was awaited.
  void on_append(stream_seq seq);
  void on_remove(stream_seq seq);
  void on_remove_before(stream_seq seq);

private:
  template <class F>
  void for_each_match(F&& visit) const;
  void set_remaining(std::uint64_t count);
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
  std::shared_ptr<append_count> appends_ = std::make_shared<append_count>();
  std::uint64_t passed_ = 0; // so much of that count is not left; modulo 2^64
};

} // namespace troupe::jetstream
