// Lets a consumer have one unacknowledged message for each key.
//
// The cursor passes the messages of a busy key. Only the first of them is noted, as *held* in the
// ledger: all later ones of that key before the cursor wait behind it. Each key lists their
// sequences as they are passed, so a job costs the same in any backlog. `max_ack_pending` bounds
// the busy keys, and `key_list_bytes` their lists. The store finds the messages beyond that bound.
//
// Keys are not stored. A new owner reads them from the pending and held messages. A held entry has
// the hash of its key, for the case that its message is gone by then. One scan of the backlog fills
// the lists again.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "actors/jetstream/consumer/ack_ledger.hpp"
#include "actors/jetstream/consumer/consumer_host.hpp"
#include "actors/jetstream/consumer/delivery_step.hpp"
#include "actors/jetstream/consumer/message_cursor.hpp"
#include "actors/jetstream/consumer/sequence_queue.hpp"
#include "actors/observe/job_snapshot.hpp"
#include "protocol/jetstream/asset_options.hpp"

namespace troupe::jetstream {

/// The chosen tokens at their places, and `*` between them. A subject that lacks one is its own
/// key.
std::string key_of(std::string_view subject, key_tokens tokens);

class key_order {
public:
  /// Empty: the work is done.
  using progress = std::optional<delivery_step>;

  key_order(consumer_host& host, ack_ledger& ledger, const message_cursor& cursor,
            key_tokens tokens);

  key_tokens tokens() const { return tokens_; }
  /// The messages behind the cursor that wait. Too few until recount() is done.
  std::uint64_t waiting() const { return ledger_.held().size() + behind_; }
  /// For a message behind the cursor.
  bool is_waiting(stream_seq seq, std::string_view subject) const;
  std::size_t list_bytes() const { return list_bytes_; }
  void describe(observe::job_snapshot& out) const;
  /// The few with the oldest messages, then those with the most.
  std::vector<observe::held_key> notable_keys() const;

  /// Before deliveries: learns the keys, and replaces held messages that are gone.
  progress prepare(std::int64_t& budget);
  /// After deliveries: counts and lists the messages that waited at the start.
  progress recount(std::int64_t& budget);

  /// Sets `seq` to the oldest held message whose key is free, or leaves it.
  progress find_ready(stream_seq& seq, std::int64_t& budget);
  /// The message of find_ready() is delivered or passed over. False: this is another one.
  bool take(stream_seq seq);
  /// The cursor's next message. True: it waits, and the cursor has to pass it.
  bool holds_back(stream_seq seq, std::string_view subject);
  void on_delivered(stream_seq seq, std::string_view subject);
  /// It is not pending any more.
  void on_done(stream_seq seq);

  /// These have left the stream. True: prepare() has work.
  bool on_removed(std::span<const stream_seq> gone, std::string_view subject);
  void on_emptied();

private:
  struct finder {
    storage::subject_filters filters;
    storage::match_search matches;
  };
  struct lane {
    std::string_view key;
    std::uint32_t unacked = 0; // more than 1 only from before the option was set
    stream_seq delivered{};    // last
    stream_seq held{};         // 0: none
    std::uint64_t behind = 0;  // counted messages after `held`
    // `ahead` has the key's messages between `held` and `search`.
    sequence_queue ahead;
    stream_seq search{};
    stream_seq last{}; // unless it knows all: its newest message before the scan, or the cursor
    bool knows_all = false;     // up to the cursor, wherever `search` is
    bool stands_at_own = false; // `search` is a message for which `ahead` had no room
    std::int64_t read_cost = 0; // of read_on() since the last move
    std::unique_ptr<finder> find;
  };

  lane& lane_of(std::string_view subject);
  lane* find_lane(std::string_view subject);
  void hold(lane& in, stream_seq seq);
  void note(lane& in, stream_seq seq);
  void drop_next(lane& in);
  bool is_scanning() const { return scan_ < scan_end_; }
  /// None of the key's messages lies between `search` and the scan, or after it the cursor.
  bool has_listed_all(const lane& in) const { return std::max(in.last, damaged_) < in.search; }
  stream_seq search_end(const lane& in) const;
  /// The scan or the cursor has come to a message of a lane that does not know all.
  void offer(lane& in, stream_seq seq);
  /// Afterwards `ahead` begins with the key's next message, or there is none before the cursor.
  progress find_successor(lane& in, std::int64_t& budget);
  progress search_beside_scan(lane& in, std::int64_t& budget);
  progress read_on(lane& in, std::int64_t& budget);
  progress ask_index(lane& in, std::int64_t& budget);
  /// After find_successor(): that message is the held one now.
  void move_up(lane& in);
  void file(lane& in);
  void uncount(lane& in, stream_seq seq);
  progress learn_keys(std::int64_t& budget);
  progress scan_one(std::int64_t& budget);

  consumer_host& host_;
  ack_ledger& ledger_;
  const message_cursor& cursor_;
  key_tokens tokens_;
  std::unordered_map<std::string, lane> lanes_;
  std::unordered_map<stream_seq, lane*> pending_;
  std::map<stream_seq, lane*> ready_, gone_; // by their held messages
  std::uint64_t behind_ = 0;                 // of all lanes
  std::size_t list_bytes_ = 0;               // of all lanes
  bool has_seen_key_ = false, has_missed_key_ = false;
  stream_seq read_from_{}, read_end_{}; // read_on() has offered these to their lanes

  // After the start.
  std::vector<stream_seq> unread_;             // pending and held messages, descending
  std::map<std::int64_t, stream_seq> keyless_; // held messages that are gone, by their hashes
  stream_seq scan_{}, count_end_{};            // no message between them is counted
  stream_seq scan_end_{};                      // follows the cursor until the scan has caught up
  stream_seq damaged_{};                       // the last one that the scan has met; any key's
  std::int64_t scan_debt_ = 0;                 // see search_beside_scan()
  bool has_guessed_ = false;                   // is_waiting() may have said yes without the keys
};

} // namespace troupe::jetstream
