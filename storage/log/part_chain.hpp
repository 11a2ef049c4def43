// The parts of the node's log as one sequence of frames: appends to the newest, begins the next
// when that is full, and keeps spare space allocated for a full disk.
//
// Thread: one at a time, but handle_of() and is_full() on any. Errors: `limit_exceeded` means that
// there is no space and nothing was written.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>

#include "protocol/result.hpp"
#include "storage/log/log_directory.hpp"
#include "storage/log/log_format.hpp"
#include "storage/log/log_part.hpp"

namespace troupe::storage {

/// The last of the spare space is for frames that retire parts, since they free more.
enum class frame_purpose : uint8_t { writes, retirement };

class part_chain {
public:
  explicit part_chain(log_directory& directory);

  /// Goes on with a sound log, which may be empty: syncs its last frame and cuts off what follows.
  result<void> resume(std::deque<log_part> parts, uint64_t next_frame, uint64_t unsynced_from);
  /// Goes on behind the parts of a damaged log, and leaves them as they are.
  result<void> resume_behind(std::deque<log_part> parts, uint64_t next_frame);

  /// Begins the next part, unless the newest is empty. Without space or descriptors for that, the
  /// newest goes on growing.
  result<void> begin_part(uint64_t bytes = 0);
  /// Before append(). With 0 bytes it only looks for room.
  result<void> make_room(uint64_t bytes, frame_purpose purpose);
  /// Returns the frame's offset in the newest part once it is durable, or written if it
  /// `may_be_lazy`. The frame states that the log begins with the part `oldest`.
  result<uint64_t> append(log_format::frame_builder& frame, uint64_t key_id, uint64_t oldest,
                          bool may_be_lazy);
  /// Counts bytes of drafts towards the newest part.
  void add_drafted(uint64_t bytes) { parts_.back().drafted += bytes; }
  /// Makes the lazy frames durable.
  result<void> sync();
  bool is_synced() const { return frames() == next_frame_ - 1; }
  result<void> discard_below(uint64_t part);

  const std::deque<log_part>& parts() const { return parts_; }
  uint64_t frames() const { return synced_frames_; } // any thread
  std::shared_ptr<file> handle_of(uint64_t part) const;
  uint64_t spare_bytes() const { return spare_bytes_; }
  /// Less than the spare space is left.
  bool is_full() const { return is_full_; }

private:
  result<void> switch_part(uint64_t bytes);
  result<void> allocate_ahead(log_part& part, uint64_t bytes);

  log_directory& directory_;
  const uint64_t part_bytes_, spare_bytes_;
  mutable std::mutex mutex_; // of additions to `parts_` and removals
  std::deque<log_part> parts_;
  std::deque<log_part> blank_; // those behind the newest: at least one
  uint64_t next_frame_ = 1;
  std::atomic<uint64_t> synced_frames_{0};
  std::atomic<bool> is_full_{false};
};

} // namespace troupe::storage
