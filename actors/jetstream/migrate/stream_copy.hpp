// Keeps the hidden copy of a stream in step with nats-server's, which goes on changing.
//
// The copy loses a message only after nats-server has said that it is gone. So a copy that reaches
// the last sequence has all of nats-server's messages, and equal counts mean equal messages.
//
// One thread, which waits for the origin and for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/failed_jobs_core.hpp"
#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/migrate/match_cache.hpp"
#include "actors/jetstream/stream/opened_store.hpp"
#include "storage/stream_store.hpp"
#include "storage/tools/stream_comparison.hpp"

namespace troupe::jetstream {

class copied_origin {
public:
  virtual result<foreign_state> state(bool with_deleted) = 0;
  /// For each sequence the first message at or after it, or `not_found`. Each answer has its own
  /// moment.
  virtual std::vector<result<foreign_message>> next_messages(std::span<const std::uint64_t>) = 0;
  /// Between two steps. An error ends the work.
  virtual result<void> go_on() = 0;

protected:
  ~copied_origin() = default;
};

/// `largest`: the bytes of the largest message of late.
std::size_t gets_at_once(const foreign_state& of, std::size_t largest = 0);

class stream_copy final : public message_index {
public:
  struct rules {
    std::int64_t max_msgs_per_subject = 0;
    /// Above this, the deleted sequences are listed only if the copy has too many messages.
    std::uint64_t most_listed_gaps = 100'000;
  };

  stream_copy(opened_store& messages, copied_origin& origin, rules by)
      : messages_(messages), store_(*messages.store), origin_(origin), rules_(by) {}

  /// Before the first round: reads the whole store, which has to have these messages and no others.
  result<void> compare(const storage::message_digest& snapshot);
  /// Copies up to the origin's present end. Returns how many sequences that were.
  result<std::uint64_t> follow();
  /// Writes the indexes of the full segments and pages them, as the upkeep of a served stream does.
  result<void> summarize();
  /// Searches the messages that the positions of these consumers need, and keeps the results. A
  /// later find_positions() then searches only where the consumers have moved since.
  void rehearse(retention_policy retention, std::span<const moved_consumer> consumers,
                std::int64_t now);
  /// Makes the copy equal to the origin at a moment when that has reached `last`, and durable.
  /// `is_fed`: mirrors and sources still change the origin; the copy may then lack its last
  /// removals.
  result<void> settle(std::uint64_t last, bool is_fed);
  /// By the latest state of the origin.
  std::uint64_t behind() const;
  result<std::uint64_t> first_at(std::int64_t time) const override;
  result<std::vector<std::uint64_t>> matching(std::span<const std::string> filters,
                                              sequence_span within) const override;

private:
  std::uint64_t last() const { return value(store_.totals().last); }
  std::uint64_t messages() const { return store_.totals().messages; }
  result<void> fetch_tail();
  result<void> compare_one(const foreign_message& m) const;
  result<void> append(const foreign_message& m);
  result<void> remove(std::uint64_t sequence);
  /// Those that the origin no longer has.
  result<void> remove_gone(std::span<const std::uint64_t> suspects);
  result<void> apply_subject_limit(const std::vector<std::string>& subjects);
  result<void> remove_listed(const foreign_state& state);
  result<void> remove_surplus();
  /// The views live during the call of `visit`.
  result<void> read_back(stream_seq sequence,
                         const std::function<void(const storage::message_view&)>& visit) const;
  result<void> load(stream_seq sequence) const;
  /// 0: there is none.
  result<std::uint64_t> next_match(std::string_view filter, std::uint64_t from) const;
  result<std::vector<std::uint64_t>> search(const storage::subject_filters& filters,
                                            sequence_span within) const;
  std::size_t window() const { return gets_at_once(theirs_, largest_); }

  opened_store& messages_;
  storage::stream_store& store_;
  mutable match_cache matches_;
  copied_origin& origin_;
  const rules rules_;
  foreign_state theirs_;
  bool is_listed_ = false;  // `theirs_` has all deleted sequences
  std::size_t largest_ = 0; // of the latest messages
};

} // namespace troupe::jetstream
