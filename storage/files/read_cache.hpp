// Parts of files that a reader thread has fetched, for file systems that cannot say whether a read
// would wait (FUSE, ZFS). There it stands in for the page cache: a reactor reads from it only.
//
// Any thread. Holds 16 MiB, or the last few parts if those are larger.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <mutex>
#include <string>
#include <utility>

#include "protocol/result.hpp"

namespace troupe::storage {

class read_cache {
public:
  /// Device and inode.
  using file_id = std::pair<uint64_t, uint64_t>;
  /// Fills the buffer from the file, and returns how many bytes there were.
  using reader = std::function<result<size_t>(char* to, size_t size)>;

  /// Reads these bytes and some behind them, keeps them, and copies `size` of them to `to`.
  result<size_t> fetch(file_id file, char* to, size_t size, uint64_t offset, const reader& read);
  /// Returns how many of the bytes were there.
  size_t copy(file_id file, char* to, size_t size, uint64_t offset);
  /// Call it after these bytes have changed.
  void forget(file_id file, uint64_t from, uint64_t to = UINT64_MAX);

private:
  static constexpr size_t least_bytes = 64 * 1024, most_bytes = 16 << 20, least_parts = 4;

  struct part {
    file_id file;
    uint64_t offset = 0;
    uint64_t end = 0; // of the bytes that are still true
    std::string bytes;
  };

  std::mutex mutex_;
  std::list<part> parts_;    // the one that was used last comes first
  std::list<part> arriving_; // a write during the read shortens them too
  size_t bytes_ = 0;
};

} // namespace troupe::storage
