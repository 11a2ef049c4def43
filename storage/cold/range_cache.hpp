// The verified ranges of cold objects that were fetched lately. One cache serves a node.
//
// An object is a row of *units*, and a range has some neighbouring ones. Readers of one range share
// its fetch. A range that no reader has used yet goes only for another that a reader waits for, so
// reading ahead never takes a reader's turn away.
//
// Any thread. Only fetch() waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "protocol/result.hpp"

namespace troupe::storage {

class chunk_table;

struct cold_range {
  size_t first = 0, end = 0; // units
  std::string bytes;
  std::shared_ptr<const chunk_table> table;
  bool is_of_pass = false; // a reader in order has caused it
};
using cold_range_ptr = std::shared_ptr<const cold_range>;

class range_cache {
public:
  /// The number that an object gives to itself, and a unit.
  using key = std::pair<uint64_t, size_t>;

  /// The newest range stays even if it is larger than the budget.
  explicit range_cache(size_t budget_bytes) : budget_(budget_bytes) {}

  struct use {
    cold_range_ptr range; // null unless one with the unit is there
    bool is_first = false;
  };
  use take(key at);

  /// What is known around a unit that no range has.
  struct surroundings {
    size_t limit = SIZE_MAX; // the next unit that a range has
    size_t bytes_before = 0; // of a range that ends at the unit
    size_t room = 0;         // without the ranges that await their readers
  };
  struct plan {
    size_t end = 0, bytes = 0;
  };
  /// Runs under the cache's lock. Nothing: fetch no range.
  using planner = std::function<std::optional<plan>(const surroundings&)>;
  using loader = std::function<result<cold_range_ptr>(size_t end)>;

  /// Returns the range with the unit: from the cache, from another thread's fetch, or by `load`.
  /// Null if the planner has declined. A failure is not kept.
  result<cold_range_ptr> fetch(key at, const planner& choose, const loader& load);
  /// Returns the end and the size of the range that has the unit, or is being fetched for it.
  std::optional<plan> covering(key at) const;
  /// Drops all ranges of an object, for which no fetch is under way.
  void forget(uint64_t object);

  size_t bytes() const;

private:
  enum class stage : uint8_t { loading, unused, used };
  struct entry {
    plan planned;
    std::shared_future<result<cold_range_ptr>> outcome;
    stage at = stage::loading;
    std::list<key>::iterator place{}; // unless it is loading
  };
  using entries = std::map<key, entry>;

  surroundings around(key at) const;
  void erase(entries::iterator one);

  const size_t budget_;
  mutable std::mutex mutex_;
  entries entries_;              // by their first units
  std::list<key> unused_, used_; // the oldest first
  size_t bytes_ = 0, used_bytes_ = 0;
};

} // namespace troupe::storage
