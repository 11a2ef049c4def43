// The stored messages that readers still need. Each filter lists its messages, each with the number
// of readers that have yet to pass it, so a message for 100,000 sessions is one entry. Pure.
//
// A message is held once by each list that has it, and by each delivery in flight. Without a hold
// its record is due for removal.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/stream/due_work.hpp"
#include "actors/mqtt/store/record_log.hpp"
#include "actors/mqtt/store/sequence_list.hpp"
#include "actors/routing/message.hpp"
#include "actors/routing/shard_core.hpp"

namespace troupe::mqtt {

using jetstream::step_budget;

struct list_reader;
struct subscribed_filter;

struct pooled_message {
  uint64_t key = 0; // its sequence
  reader_number origin = 0;
  uint32_t count = 0, bytes = 0;
  uint8_t qos = 1;
  bool retain = false, is_own = false;
};

struct listed_message {
  uint64_t key = 0; // its sequence
  uint32_t count = 0;
  uint64_t offset = 0; // the size of those before it in its list
};

class filter_list final : public routing::subscriber {
public:
  struct awake_reader {
    list_reader* reader = nullptr;
    subscribed_filter* filter = nullptr; // of a session
  };

  void add(const pooled_message& message, uint32_t readers);
  /// About what a run of its entries takes in the stream.
  uint64_t bytes_of(std::span<listed_message> run);
  /// The entry at so many of those bytes.
  static const listed_message& entry_at(std::span<listed_message> run, uint64_t bytes);

  sequence_list<listed_message> entries;
  /// The readers that a new message wakes.
  std::map<reader_number, awake_reader> awake;
  /// While the store loads: the first sequence that each reader needs, and the last of some.
  std::vector<stream_seq> starts, ends;

private:
  friend class message_pool;

  // The index knows its owners as subscribers, and never calls them.
  bool deliver(routing::subscription&, const routing::message&) override { return false; }
  void expired(routing::subscription&) override {}
  client_id id() const override { return {}; }

  std::string_view name_; // the subject; of a shared subscription then a blank and its live mark
  routing::subscription *indexed_ = nullptr, *indexed_parent_ = nullptr;
  uint64_t end_offset_ = 0;
  uint32_t readers_ = 0, leavers_ = 0;
  bool is_shared_ = false, has_grown_ = false, is_untidy_ = false;
};

class message_pool {
public:
  message_pool(record_log& log, uint64_t hash_seed);

  /// `subject` is a valid filter.
  filter_list& join(const std::string& subject, std::string_view queue = {});
  /// A reader wants no new messages. It leaves later, with the stream's present end as `last`.
  void stop(filter_list& list);
  /// A reader leaves that has passed the messages before `from`. `work` passes the others.
  void leave(filter_list& list, stream_seq from, stream_seq last = {});

  /// The lists that have readers. Valid until the next call.
  std::span<filter_list* const> match(std::string_view subject, std::string_view live_groups);
  /// `message.count` is the number of holds besides these lists. Sequences rise.
  void add(pooled_message message, std::span<filter_list* const> lists);
  void expire_at(stream_seq seq, int64_t unix_ms);
  /// For a record that is loaded and needed no more.
  void discard(stream_seq seq, record_kind kind) { due_.emplace_back(seq, kind); }

  /// nullptr: it has expired, or was damaged.
  pooled_message* find(stream_seq seq) { return messages_.find(value(seq)); }
  void release(stream_seq seq);
  void pass(filter_list& list, listed_message& entry);
  /// Whatever holds it.
  void drop(pooled_message& message);

  /// Calls `visit(filter_list&)` for those that have got messages since the last call.
  template <class F>
  void take_grown(F&& visit) {
    for (filter_list* list : std::exchange(grown_, {})) {
      list->has_grown_ = false;
      visit(*list);
    }
  }

  /// Invalidates pointers to messages and entries. True if there is more to do.
  bool work(int64_t now_ms, step_budget& budget);
  int64_t next_expiry_ms() const { return expiries_.empty() ? INT64_MAX : expiries_.front().first; }
  /// Takes dropped messages out of the lists. O(entries); false if there were none.
  bool sweep_lists();
  bool has_removals() const { return !due_.empty(); }
  /// Returns whether the messages of readers that have left may still take room.
  bool is_freeing() const { return !leavers_.empty() || has_removals(); }
  void remove_records(size_t at_most);
  size_t size() const { return messages_.size(); }
  uint64_t added_bytes() const { return added_bytes_; }

private:
  struct leaver {
    filter_list* list = nullptr;
    uint64_t from = 0, to = 0;
  };

  void end(pooled_message& message);
  void pass_for_leavers(step_budget& budget);
  void expire(int64_t now_ms, step_budget& budget);

  record_log& log_;
  routing::shard_core index_;
  std::map<std::string, filter_list> lists_;
  sequence_list<pooled_message> messages_;
  std::vector<filter_list*> matched_, grown_, untidy_;
  std::deque<leaver> leavers_;
  std::vector<std::pair<int64_t, stream_seq>> expiries_; // a heap; the earliest first
  std::deque<std::pair<stream_seq, record_kind>> due_;   // for removal
  uint64_t added_bytes_ = 0;
  size_t dropped_ = 0; // holds of dropped messages since the last sweep
};

} // namespace troupe::mqtt
