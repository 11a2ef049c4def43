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

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

struct shared_file {
  std::string path;
  std::shared_ptr<file> handle;
  open_permit permit;
  uint64_t end = 0;     // of what was written
  uint64_t durable = 0; // by a sync of the file or of the journal
  uint64_t allocated = 0;
  uint64_t zeroed = 0; // zeros were written ahead up to here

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
  /// Once for all jobs of a group commit.
  result<void> sync(file_system& files);
  /// Gives back the space behind the end.
  result<void> cut() {
    allocated = zeroed = end;
    return handle->truncate(end);
  }
  void close() {
    handle = nullptr;
    permit = nullptr;
    unsynced_.was_closed = true;
  }
  void close_unless_permitted(file_system& files, file_use use) {
    if (handle && !permit) permit = files.permit(use);
    if (!permit) close();
  }

private:
  struct summed_range {
    uint64_t begin = 0, end = 0;
    uint32_t sum = 0;
    bool was_closed = false;
  };
  summed_range unsynced_; // void once `durable` has reached its end
};

} // namespace troupe::storage
