// A consumer's place in its stream: finds the next message that passes the filters, and knows how
// many are left. Key-value clients hang if the last message says that there are more.
//
// The count is taken from the store's index once, in steps, and then follows each append and
// removal. The store reports a large removal from its front late, as it settles. Until then the
// count may be too high, so the cursor looks one message ahead: it never is for the last one. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/consumer/sequence_set.hpp"
#include "storage/match_search.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

/// Counts new messages for all cursors with the same filters at once.
struct append_count {
  std::uint64_t messages = 0;
  bool is_awaited = true; // one of them may have none left or is not ready, and needs on_append()
};

class message_cursor {
public:
  /// No filters: every message. seek() follows.
  message_cursor(const storage::stream_store& store, storage::subject_filters filters);

  /// Goes to `from`. With `last_per_subject`, only each subject's newest message counts among
  /// those that the stream has now. With many subjects, prepare() or peek() do the rest.
  void seek(stream_seq from, bool last_per_subject);
  bool is_ready() const { return !count_ && !listing_; }
  /// Takes about so many steps towards is_ready().
  storage::step_result prepare(std::size_t at_most);

  /// At least one.
  const std::vector<std::string>& filters() const { return filters_.texts(); }
  bool takes_all() const { return filters_.takes_all(); }
  bool matches(std::string_view subject) const { return filters_.matches(subject); }
  /// Earlier messages have been delivered or passed over.
  stream_seq position() const { return position_; }
  /// Never too low; exact if it is ready and does not count removed messages.
  std::uint64_t remaining() const {
    const std::uint64_t all = store_->messages();
    return is_ready() ? std::min(all, listed_.size() + counted()) : all;
  }
  bool may_count_removed() const;

  /// The next message; it stays the next one until pass().
  storage::search_result peek();
  void pass(stream_seq seq);

  // Changes of the stream. Those with a subject come for matching ones only.
  void count_by(std::shared_ptr<append_count> appends);
  /// After the message was counted, if it was awaited.
  void on_append(stream_seq seq, std::string_view subject);
  void on_remove(stream_seq seq, std::string_view subject);
  void on_settled(std::string_view subject, std::span<const stream_seq> gone);
  void on_settled_span(const storage::message_span& gone);
  void on_emptied();

private:
  /// The messages from search_ on, and those in overtaken_.
  std::uint64_t counted() const { return appends_->messages - passed_; }
  void set_counted(std::uint64_t count);
  void uncount(std::uint64_t messages) { set_counted(counted() - std::min(counted(), messages)); }
  void follow_front();
  storage::search_result look_ahead();

  const storage::stream_store* store_;
  storage::subject_filters filters_;
  storage::match_search matches_;
  std::optional<storage::message_count> count_;
  std::optional<storage::last_search> listing_;

  stream_seq position_{};
  sequence_set listed_; // of last_per_subject
  stream_seq listed_before_{};
  stream_seq search_{}; // no unlisted message before it is left
  bool search_is_match_ = false;
  stream_seq ahead_{};                             // none is between search_ and this one
  std::vector<storage::sequence_range> overtaken_; // removed from the front, and not reported yet
  std::shared_ptr<append_count> appends_ = std::make_shared<append_count>();
  std::uint64_t passed_ = 0; // so much of that count is not left; modulo 2^64
};

} // namespace troupe::jetstream
