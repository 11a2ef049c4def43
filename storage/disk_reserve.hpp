// The file `spare`: space that the store holds back, and gives up when the disk is full. Removals,
// acks and compaction then have room to free more.
//
// It is written where `fallocate` may reserve nothing, as on btrfs, ZFS and NFS 3. It has 1 MiB and
// half the size of the streams, up to 33 MiB: enough for the copy of one segment.
//
// Any thread that may wait; is_full() on any.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

class disk_reserve {
public:
  static constexpr uint64_t usual_step_bytes = 1 << 20;

  /// Removes the file of an earlier run, which gives a start on a full disk some room. Call
  /// grow() before the first message. The file grows by `step_bytes`, a multiple of 8.
  disk_reserve(file_system& files, std::string root, uint64_t step_bytes = usual_step_bytes);

  /// The file is given up: refuse messages until recover() succeeds.
  bool is_full() const { return is_full_.load(std::memory_order_relaxed); }
  /// A write has found no space. Gives the file up, unless a probe shows room for a large message.
  void on_no_space();
  /// Writes the file again if the disk has room for it and for a large message.
  void recover(uint64_t stream_bytes);

  /// While the disk is full: true for the first few bytes of messages that were on their way.
  bool grant(uint64_t bytes) { return (granted_ += bytes) <= most_granted_bytes; }

  /// The disk counts as full if the file cannot get its size.
  void grow(uint64_t stream_bytes);
  void shrink(uint64_t stream_bytes);
  bool is_too_large(uint64_t stream_bytes) const {
    return size_ > size_for(stream_bytes, step_bytes_);
  }

  static uint64_t size_for(uint64_t stream_bytes, uint64_t step_bytes = usual_step_bytes);

private:
  static constexpr uint64_t most_granted_bytes = 256 * 1024;

  /// Makes the file so long, then cuts `given_back` off again.
  result<void> extend(uint64_t size, uint64_t given_back);
  void give_up();

  file_system& files_;
  std::string root_, path_;
  uint64_t step_bytes_;
  std::mutex mutex_; // of changes to what follows
  std::atomic<uint64_t> size_{0}, granted_{0};
  std::atomic<bool> is_full_{false};
};

} // namespace troupe::storage
