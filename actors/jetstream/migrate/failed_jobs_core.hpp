// Finds the positions of all consumers of a stream, with their *failed jobs*: the messages that
// have used up `max_deliver`.
//
// nats-server's ack floor passes a failed job, and its API has only their number, or with
// `max_deliver` 1 not even that. But a work queue or interest stream keeps the job. So each message
// that a consumer has passed and the stream still has counts as failed, unless the number rules
// that out. With the retention `limits` only jobs above the floor can be found.
//
// Pure, given the index. O(n log n) in the messages that it lists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/position_core.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

/// The messages of a stream: those of its copy, or in a dry run nats-server's.
class message_index {
public:
  static constexpr std::size_t most_matching = 1'000'000;

  /// The sequence of the first message that is not older.
  virtual result<std::uint64_t> first_at(std::int64_t time) const = 0;
  /// The sequences in the span that match any filter, in order; no filter matches all.
  /// `limit_exceeded` beyond `most_matching`.
  virtual result<std::vector<std::uint64_t>> matching(std::span<const std::string> filters,
                                                      sequence_span within) const = 0;

protected:
  ~message_index() = default;
  static error too_many_matches() { return {errc::limit_exceeded, "too many messages match"}; }
};

bool may_have_failed_jobs(const consumer_config& config, const consumer_summary& summary);

struct found_positions {
  std::vector<storage::consumer_state> states; // in the order of the consumers
  std::vector<repeated_messages> repeats;
  std::vector<failed_jobs> failed;
};

/// The ack waits begin at `now`.
result<found_positions> find_positions(retention_policy retention,
                                       std::span<const moved_consumer> consumers,
                                       const message_index& index, std::int64_t now);

struct move_remark {
  std::string text;
  std::string remedy{}; // empty: a warning. Otherwise the move needs --force
};

std::vector<move_remark> position_remarks(std::span<const repeated_messages> repeats,
                                          std::span<const failed_jobs> failed);
/// ", 2 failed jobs", or nothing.
std::string failed_jobs_text(std::span<const failed_jobs> failed);

} // namespace troupe::jetstream
