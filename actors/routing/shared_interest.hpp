// The interest of all reactors and links in one account, which its shards read in place of copies.
//
// The table has two equal copies (the left-right scheme). Readers use the one that the version's
// lowest bit names. A writer changes the other, raises the version, waits until the readers have
// left the former copy, and changes that too. So readers take no lock and never wait, and a writer
// waits for other writers and for walks that have begun.
//
// Thread: any; a `reader` belongs to one reactor. No CAF, no clock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/routing/match_cache.hpp"
#include "actors/routing/subject_index.hpp"

namespace troupe::routing {

class shared_interest {
public:
  /// A cache that is further behind drops all its results.
  static constexpr size_t max_recent_changes = 256;

  /// One copy of the table.
  struct table {
    explicit table(uint64_t hash_seed) : index(hash_seed, false) {}

    subject_index index;           // has only remote interest
    uint64_t changes = 0;          // of the index, so far
    std::vector<cache_key> recent; // change n is at n % max_recent_changes
  };

  /// A shard's announcement of the copy that it reads: 1 + its number, or 0 for none.
  struct alignas(64) reader {
    std::atomic<uint64_t> copy{0};
  };

  /// Keeps one version of the table unchanged. It holds up writers, so it lives for one lookup. A
  /// reader has one view at a time, and does not write meanwhile.
  class view {
  public:
    view(const shared_interest& of, reader& by) : by_(by), version_(of.version_.load()) {
      // A writer either sees the announcement, or has raised the version before the second look.
      do
        by_.copy.store(1 + version_ % 2);
      while (is_outdated(of.version_.load()));
      table_ = &of.copies_[version_ % 2];
    }
    ~view() { release(); }
    view(const view&) = delete;
    view& operator=(const view&) = delete;

    const table* operator->() const { return table_; }
    uint64_t version() const { return version_; }
    /// Lets writers go on. The table must not be read afterwards.
    void release() { by_.copy.store(0, std::memory_order_release); }

  private:
    bool is_outdated(uint64_t now) { return std::exchange(version_, now) != now; }

    reader& by_;
    uint64_t version_;
    const table* table_ = nullptr;
  };

  explicit shared_interest(uint64_t hash_seed)
      : seed_(hash_seed), copies_{table(hash_seed), table(hash_seed)} {}

  /// The seed of the table's hashes, which its readers' indexes and caches use too.
  uint64_t hash_seed() const { return seed_; }
  /// Rises with each commit.
  const std::atomic<uint64_t>& version() const { return version_; }
  /// Returns a new reader, which lives as long as the table.
  reader& add_reader();

  /// Applies the batches as one version. Returns the set of reactors that watch one of their
  /// subjects. After an exception readers keep a whole version, and each further commit throws.
  uint64_t commit(std::span<const std::shared_ptr<const interest_batch>> batches);

  /// Has `commit` report the changes of a literal subject, until as many calls of `unwatch`.
  void watch(std::string_view subject, reactor_index by);
  void unwatch(std::string_view subject, reactor_index by);

private:
  void apply(std::span<const std::shared_ptr<const interest_batch>> batches, table& to) const;
  uint64_t watchers_of(const interest_batch& batch) const;

  alignas(64) std::atomic<uint64_t> version_{0}; // each match reads it
  const uint64_t seed_;
  alignas(64) std::array<table, 2> copies_;
  std::mutex mutex_; // of the spare copy and what follows
  std::vector<std::unique_ptr<reader>> readers_;
  std::unordered_map<uint64_t, std::vector<remote_weight>> watches_; // by the subject's hash
  bool is_torn_ = false;                                             // the copies differ
};

} // namespace troupe::routing
