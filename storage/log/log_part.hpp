// One file of the node's log, and its space on the disk.
//
// At least one sector of zeros follows the last frame, and it is durable before the frame is
// written. So a file that ends earlier was cut, which no crash does.
//
// Thread: one at a time; `handle` may be read by any. Errors: `limit_exceeded` means no space and
// nothing lost. A failed sync is always `io_failed`.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/files/zeros_ahead.hpp"
#include "storage/log/log_format.hpp"

namespace troupe::storage {

struct log_part {
  std::string path;
  std::shared_ptr<file> handle;
  uint64_t number = 0, salt = 0;
  uint64_t first_frame = 0;                // the number that its first frame has, or would have had
  uint64_t end = log_format::sector_bytes; // of its frames
  uint64_t allocated = 0, synced_size = 0;
  zeros_ahead zeros{true};
  uint64_t drafted = 0;    // bytes that its frames have added to drafts
  uint64_t unsynced = 0;   // bytes of lazy frames before `end`
  bool is_spoiled = false; // the rest of an unfinished frame may follow `end`

  uint64_t weight() const { return end + drafted; }
  bool has_frames() const { return end > log_format::sector_bytes; }
  /// Makes the file so long, unless it is.
  result<void> allocate(file_system& files, uint64_t size);
  /// Writes a frame into allocated space and syncs it, unless it is lazy.
  result<void> append(file_system& files, std::span<const iovec> pieces, uint64_t bytes,
                      bool is_lazy);
  result<void> sync();
  /// Gives back the space behind the frames, and removes what is left of an unfinished one.
  result<void> cut();
  /// Makes the bytes from `offset` to `end` durable. They are written again, since after a failed
  /// sync Linux keeps bytes readable that no later sync writes.
  result<void> sync_again(uint64_t offset);
};

} // namespace troupe::storage
