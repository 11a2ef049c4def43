// The decoded pages of index files that were used lately. One cache serves all streams of a node.
//
// The least recently used page goes first. Pages that a *pass* has read in order may take an eighth
// of the budget, so a replay or a count does not displace the pages of gets.
//
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <mutex>
#include <unordered_map>
#include <utility>

#include "storage/index/index_format.hpp"

namespace troupe::storage {

enum class page_use : uint8_t { lookup, pass };

class page_cache {
public:
  /// The number that index_file gives to itself, and one for the page's offset and kind.
  using key = std::pair<uint64_t, uint64_t>;

  /// The newest page stays even if it is larger than the budget.
  explicit page_cache(size_t budget_bytes) : budget_(budget_bytes) {}

  /// Returns null if the page is not there.
  page_ptr find(key at);
  void insert(key at, page_ptr page, page_use use);
  /// Drops all pages of a file.
  void forget(uint64_t file);

  size_t bytes() const;
  /// Counts the pages that were inserted.
  uint64_t loads() const;

private:
  struct queue {
    std::list<key> keys; // the one that was used last comes first
    size_t bytes = 0;
  };
  struct cached {
    page_ptr page;
    queue* in;
    std::list<key>::iterator place;
  };

  /// Returns null if the page is not there.
  cached* entry_of(key at);
  void erase(key at);
  static void dequeue(const cached& one);

  mutable std::mutex mutex_;
  const size_t budget_;
  std::unordered_map<uint64_t, std::unordered_map<uint64_t, cached>> files_;
  queue lookups_, passes_;
  uint64_t loads_ = 0;
};

} // namespace troupe::storage
