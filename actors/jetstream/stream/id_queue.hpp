// Message ids in a queue. An id keeps its position while others come and go.
//
// Pure. 32 bytes for each id, in blocks of 4 KiB that never move.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "storage/ids/stored_id.hpp"

namespace troupe::jetstream {

class id_queue {
public:
  /// The ids have the positions from `first` to before `end`.
  std::uint64_t first() const { return first_; }
  std::uint64_t end() const { return end_; }
  bool empty() const { return first_ == end_; }
  const storage::stored_id& operator[](std::uint64_t at) const {
    return (*ring_[place_of(at)])[at % block_ids];
  }

  /// Returns the new position.
  std::uint64_t push_back(const storage::stored_id& id);
  void pop_front();
  void pop_back();

private:
  static constexpr std::uint64_t block_ids = 128;

  using block = std::array<storage::stored_id, block_ids>;

  std::size_t place_of(std::uint64_t at) const { return at / block_ids & (ring_.size() - 1); }
  void drop(std::uint64_t at, bool ends_block);

  // The blocks that have an id, by their numbers modulo a power of two. Unlike a deque, it takes no
  // memory while it is empty, and none to be moved.
  std::vector<std::unique_ptr<block>> ring_;
  std::uint64_t first_ = 0, end_ = 0;
};

} // namespace troupe::jetstream
