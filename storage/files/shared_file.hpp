// A file that jobs append to. It stays open between them only while the process has few files open,
// so that the number of streams is not bound by the number of descriptors.
//
// The system may forget a failed write-back of a file that nobody has open, together with its
// cached bytes. The sync of a file that was closed meanwhile therefore reads the unsynced bytes
// back.
//
// `path` is for any thread. The rest belongs to the thread that runs the jobs, while there are any.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/files/zeros_ahead.hpp"

namespace troupe::storage {

/// The checksum of bytes that were written to a file, one behind the other.
struct summed_range {
  uint64_t begin = 0, end = 0;
  uint32_t sum = 0;

  void append(std::string_view bytes);
  /// Reads the bytes back. `malformed`: the file has others.
  result<void> check(file& in, const std::string& path) const;
};

struct shared_file {
  std::string path;
  std::shared_ptr<file> handle;
  open_permit permit;
  uint64_t end = 0;     // of what was written
  uint64_t durable = 0; // by a sync of the file or of the journal
  uint64_t allocated = 0;
  zeros_ahead zeros;

  result<void> open(file_system& files) {
    if (handle) return {};
    auto opened = files.open(path);
    if (!opened) return opened.error();
    handle = std::move(*opened);
    return {};
  }
  /// Records a write that may have no sync before the file is closed.
  void note_unsynced(uint64_t offset, std::span<const iovec> pieces);
  /// Compares those writes with the open file, if it was closed since. `malformed`: they differ.
  result<void> check_unsynced() const;
  /// Once for all jobs of a group commit. Returns the failure of a `sync_list`, if it had one.
  result<void> sync(file_system& files);
  /// Gives back the space behind the end.
  result<void> cut() {
    allocated = end;
    zeros.forget();
    return handle->truncate(end);
  }
  void close() {
    handle = nullptr;
    permit = nullptr;
    was_closed_ = true;
    zeros.end_run();
  }
  void close_unless_permitted(file_system& files, file_use use) {
    if (handle && !permit) permit = files.permit(use);
    if (!permit) close();
  }

private:
  friend class sync_list;
  result<void> after_sync(const result<void>& how);

  summed_range unsynced_;                    // void once `durable` has reached its end
  bool was_closed_ = false;                  // since that range began
  std::shared_ptr<const error> failed_sync_; // a second sync would hide it
};

/// The files that a group commit syncs side by side.
class sync_list {
public:
  /// Returns false if the list has the file already.
  bool add(file_system& files, shared_file& one);
  /// Does the work of the open files' next `sync`, unless there is only one. Returns whether none
  /// has failed. After an exception all of them count as failed.
  bool sync();

private:
  file_system* system_ = nullptr;
  std::vector<shared_file*> files_;
};

} // namespace troupe::storage
