// The redriven jobs that a consumer has yet to pass over, since they have died at other consumers.
//
// No header says so: a publisher could write that, and a count would have to read each message. An
// exclusion is a mark in `stream_metadata`. If one is lost, the consumer gets a job too
// many, never one too few. Pure. Owned by the stream's reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/sequence_set.hpp"
#include "storage/consumer_log.hpp"

namespace troupe::jetstream {

class job_exclusions {
public:
  /// Of all consumers together. Each costs a replica 32 bytes of memory.
  static constexpr std::uint64_t most = 1'000'000;

  job_exclusions() = default;
  /// `log` may be nullptr.
  explicit job_exclusions(storage::consumer_log* log) : log_(log) {}
  void load(const storage::log_content& stored, const storage::stream_store& store);

  std::uint64_t total() const { return total_; }
  std::uint64_t count(std::string_view consumer) const {
    const entry* its = find(consumer);
    return its == nullptr ? 0 : its->jobs.size();
  }
  bool contains(std::string_view consumer, stream_seq job) const {
    const entry* its = find(consumer);
    return its != nullptr && its->jobs.contains(job);
  }
  /// The consumer with the most.
  std::string slowest() const;

  /// `created`: of the consumer.
  void add(const std::string& consumer, std::int64_t created, stream_seq job);
  void erase(std::string_view consumer, stream_seq job) {
    if (contains(consumer, job)) erase_present(consumer, job);
  }
  void erase_before(stream_seq end);
  void forget(std::string_view consumer);

private:
  struct entry {
    storage::metadata_writer logged;
    sequence_set jobs{};
  };

  const entry* find(std::string_view consumer) const {
    if (total_ == 0) return nullptr;
    const auto at = entries_.find(consumer);
    return at == entries_.end() ? nullptr : &at->second;
  }
  void erase_present(std::string_view consumer, stream_seq job);

  storage::consumer_log* log_ = nullptr;
  std::map<std::string, entry, std::less<>> entries_; // none is empty
  std::uint64_t total_ = 0;
  stream_seq lowest_{}; // no job is before it
};

} // namespace troupe::jetstream
