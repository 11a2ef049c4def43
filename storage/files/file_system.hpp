// The only way to the disk: stores use these ports, so that tests can put memory or faults behind
// them.
//
// Errors name the path and the cause. Their codes tell apart what a store does about them:
//   limit_exceeded  no space left, or a quota: refuse new messages, go on with the rest
//   io_failed       the device failed: what was written may be gone, so nothing is tried again
//   not_found       no such file or folder
//   unavailable     anything else; from read_at also "would have to wait"
//
// Any thread; a file may be read by several threads while one writes it.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe::storage {

enum class wait_mode : uint8_t {
  may_wait,
  no_wait,  // only what is in memory; for reactors
  prefetch, // may wait; a read with no_wait finds the bytes afterwards
};

class file {
public:
  virtual ~file() = default;

  /// Reads up to `size` bytes and returns how many: fewer only at the end of the file, or with
  /// no_wait where the rest is not in memory. If nothing is, the error is `unavailable`.
  virtual result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode mode) = 0;
  /// Writes all pieces, one behind the other.
  virtual result<void> write_at(std::span<const iovec> pieces, uint64_t offset) = 0;
  /// What was written before survives a power cut, and so does the file's size.
  virtual result<void> sync_data() = 0;
  /// Hands what was written to the disk, without waiting. Errors are left to the next sync.
  virtual void begin_sync() {}
  /// `write_at` and `sync_data`, for bytes that are seldom read. At least `page_bytes` of zeros
  /// must follow them in the file. A failed sync is `io_failed`.
  virtual result<void> append_durably(std::span<const iovec> pieces, uint64_t offset);
  static constexpr size_t page_bytes = 4096;
  /// Makes sure that this part of the file has its space on the disk. The file may grow by zeros.
  virtual result<void> allocate(uint64_t offset, uint64_t size) = 0;
  /// True only if `allocate` is known to have taken so many bytes from the volume.
  virtual bool has_reserved(uint64_t /*size*/) { return false; }
  /// Returns whether the file has a second name, or may have one.
  virtual bool is_linked() { return false; }
  virtual result<void> truncate(uint64_t size) = 0;
  virtual result<uint64_t> size() = 0;
};

struct directory_entry {
  std::string name;
  bool is_directory = false;
};

/// The descriptors that a store needs to work at its best.
inline constexpr size_t ample_descriptors = 1024;
/// How many of these may be kept open at most when one more of this use wants to be.
enum class file_use : uint16_t { consumers = 128, appending = 256, reading = 384 };
using open_permit = std::shared_ptr<const void>;

class file_system {
public:
  virtual ~file_system() = default;

  /// A new, empty file for reading and writing; one of that name is emptied.
  virtual result<std::shared_ptr<file>> create(const std::string& path) = 0;
  virtual result<std::shared_ptr<file>> open(const std::string& path) = 0;
  /// Opens for reading, only if that needs no waiting; for reactors. Otherwise `unavailable`.
  virtual result<std::shared_ptr<file>> open_cached(const std::string& /*path*/) {
    return error{errc::unavailable, "would wait"};
  }
  /// Replaces what `to` names, in one step. Folders, too; `unsupported` if the system cannot move
  /// this one, as overlayfs cannot move a folder of a container's image.
  virtual result<void> rename(const std::string& from, const std::string& to) = 0;
  /// Gives a file a second name, which must be free.
  virtual result<void> link(const std::string& /*from*/, const std::string& to) {
    return error{errc::unsupported, "linking " + to + ": this file system has no links"};
  }
  /// A file, or an empty folder.
  virtual result<void> remove(const std::string& path) = 0;
  /// In the order of the names.
  virtual result<std::vector<directory_entry>> list(const std::string& directory) = 0;
  /// With those above it. One that exists is no error.
  virtual result<void> make_directory(const std::string& path) = 0;
  /// Names that were created, renamed or removed before survive a power cut as they are now.
  virtual result<void> sync_directory(const std::string& path) = 0;
  /// Syncs the files, side by side where the disk gains by that, and returns a result for each. An
  /// exception in a sync becomes `io_failed`, since it may hide a failure.
  virtual std::vector<result<void>> sync_all(std::span<file* const> all);
  /// Returns how many of so many zeros may be written ahead of small syncs now: see zeros_ahead.
  virtual uint64_t grant_zeros(uint64_t wanted) { return wanted; }
  /// Nobody else gets the lock until the returned value is gone; the error is
  /// `unavailable` if somebody has it.
  virtual result<std::shared_ptr<void>> lock(const std::string& path) = 0;
  /// UINT64_MAX if it is not known.
  virtual uint64_t free_bytes(const std::string& /*directory*/) { return UINT64_MAX; }

  /// Before the first use: fewer than `ample_descriptors` mean fewer permits.
  void set_descriptors(size_t count) { descriptors_ = count; }
  /// A file stays open between its uses only with a permit; null if too many are out.
  open_permit permit(file_use use) const {
    const size_t most = static_cast<size_t>(use) * descriptors_ / ample_descriptors;
    return permits_.use_count() <= static_cast<long>(most) ? permits_ : nullptr;
  }
  /// For a removed file that a snapshot keeps open beside `held` others. Snapshots share a quarter
  /// of the descriptors, and each gets a few in any case.
  open_permit permit_to_keep(size_t held) const {
    const bool has_room = kept_.use_count() <= static_cast<long>(descriptors_ / 4);
    return has_room || held * 128 < descriptors_ ? kept_ : nullptr;
  }

private:
  open_permit permits_ = std::make_shared<char>(), kept_ = std::make_shared<char>();
  size_t descriptors_ = ample_descriptors;
};

inline bool is_no_space(const result<void>& how) {
  return !how && how.error().code == errc::limit_exceeded;
}

/// Syncs one file of a `sync_all`.
result<void> sync_without_throwing(file& one);

/// Fewer bytes only at the end of the file.
result<std::string> read_part(file& from, uint64_t offset, size_t size);
result<void> write_part(file& to, uint64_t offset, std::string_view bytes);
/// A missing file is no error.
result<void> remove_file(file_system& files, const std::string& path);

/// The number in a name such as "12.seg"; 0 if the name is another one.
uint64_t file_number(std::string_view name, std::string_view suffix);

/// A small file's whole content.
result<std::string> read_file(file_system& files, const std::string& path);

/// Puts `content` in place of the file in one step: after a crash it has the old or the new one.
result<void> replace_file(file_system& files, const std::string& path, std::string_view content);

/// With everything inside. What is missing already is no error.
result<void> remove_tree(file_system& files, const std::string& path);

} // namespace troupe::storage
