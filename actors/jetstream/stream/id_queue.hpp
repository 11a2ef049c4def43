// Message ids in a queue that grows at both ends. An id keeps its position while others come and
// go, and may have its text beside it.
//
// Pure. 32 bytes for each id, in blocks of 4 KiB that never move.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/ids/stored_id.hpp"

namespace troupe::jetstream {

class id_queue {
public:
  /// The ids have the positions from `first` to before `end`. No position is 0.
  std::uint64_t first() const { return first_; }
  std::uint64_t end() const { return end_; }
  bool empty() const { return first_ == end_; }
  const storage::stored_id& operator[](std::uint64_t at) const {
    return block_of(at).ids[at % block_ids];
  }

  /// Both return the new position.
  std::uint64_t push_front(const storage::stored_id& id);
  std::uint64_t push_back(const storage::stored_id& id);
  void pop_front();
  void pop_back();

  /// Returns the text of an id, which is empty unless it was set.
  std::string_view text(std::uint64_t at) const;
  void set_text(std::uint64_t at, std::string_view text);

private:
  static constexpr std::uint64_t block_ids = 128;

  struct block {
    std::array<storage::stored_id, block_ids> ids;
    std::unique_ptr<std::array<std::string, block_ids>> texts;
  };

  std::size_t place_of(std::uint64_t at) const { return at / block_ids & (ring_.size() - 1); }
  block& block_of(std::uint64_t at) const { return *ring_[place_of(at)]; }
  void put(std::uint64_t at, const storage::stored_id& id);
  void drop(std::uint64_t at, bool ends_block);

  // The blocks that have an id, by their numbers modulo a power of two. Unlike a deque, it takes no
  // memory while it is empty, and none to be moved.
  std::vector<std::unique_ptr<block>> ring_;
  std::uint64_t first_ = UINT64_MAX / 2, end_ = first_;
};

} // namespace troupe::jetstream
