// A file for reading that a reactor can hold without a call to open(2), which may wait for long.
//
// A read with `no_wait` misses while the file is closed. Any other read opens it first. An open
// file stays so with a permit. Without one it takes one of the node's few spare descriptors from
// the file that has had its own the longest, so the repeated read finds it open.
//
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "storage/files/file_system.hpp"

namespace troupe::storage {

class deferred_file;

/// What the deferred files of a node share.
class file_opener {
public:
  /// Has another thread run the work. Returns whether one has taken it.
  using runner = std::function<bool(std::function<void()>)>;

  file_opener(file_system& files, size_t spare_descriptors, runner run)
      : files_(files), max_spares_(spare_descriptors), run_(std::move(run)) {}

  bool run(std::function<void()> work) const { return run_(std::move(work)); }

private:
  friend class deferred_file;
  void lend_spare(std::weak_ptr<deferred_file> to);

  file_system& files_;
  const size_t max_spares_;
  const runner run_;
  std::mutex mutex_;
  std::deque<std::weak_ptr<deferred_file>> spares_; // the oldest first
};

class deferred_file final : public file, public std::enable_shared_from_this<deferred_file> {
public:
  using open_call = std::function<result<std::shared_ptr<file>>()>;

  deferred_file(std::shared_ptr<file_opener> opener, open_call how)
      : opener_(std::move(opener)), open_(std::move(how)) {}

  /// Returns the open file, and may wait for that. A missing file is `not_found`, since its owner
  /// may have removed it meanwhile. It is `io_failed` once a read with `no_wait` has met that.
  result<std::shared_ptr<file>> open();
  /// Opens the file for good, so that it may lose its name. After a failure the reads fail.
  void keep_open();
  bool is_open() const { return handle() != nullptr; }

  /// A miss has the file opened in the background, as the system reads ahead after one. The next
  /// read with `no_wait` gets the error of that, if any.
  result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode mode) override;
  /// `unavailable` while the file is closed.
  result<uint64_t> size() override;
  result<void> write_at(std::span<const iovec>, uint64_t) override { return read_only(); }
  result<void> sync_data() override { return read_only(); }
  result<void> allocate(uint64_t, uint64_t) override { return read_only(); }
  result<void> truncate(uint64_t) override { return read_only(); }

private:
  friend class file_opener;
  static error read_only() { return {errc::unavailable, "the file is for reading only"}; }
  std::shared_ptr<file> handle() const;
  result<std::shared_ptr<file>> handle_or_miss();
  void open_if_requested();
  void return_spare();

  const std::shared_ptr<file_opener> opener_;
  const open_call open_;
  mutable std::mutex mutex_; // of what follows; never held during a call to the system
  std::shared_ptr<file> handle_;
  open_permit permit_;
  std::optional<error> failure_; // of the last attempt, until a read with `no_wait` takes it
  bool is_requested_ = false;    // an attempt in the background is queued
  bool is_needed_ = false;       // the last read with `no_wait` has taken a failure
  bool is_kept_ = false;
};

/// Returns `any` itself unless it is a deferred file, and otherwise the result of its open().
result<std::shared_ptr<file>> await_open(const std::shared_ptr<file>& any);

} // namespace troupe::storage
