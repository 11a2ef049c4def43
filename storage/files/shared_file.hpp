// A file that jobs append to. It stays open between them only while the process has few files open,
// so that the number of streams is not bound by the number of descriptors.
//
// `path` is for any thread. The rest belongs to the thread that runs the jobs, while there are any.
#pragma once

#include <cstdint>
#include <memory>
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
  /// Once for all jobs of a group commit.
  result<void> sync(file_system& files) {
    if (durable == end) return {};
    if (auto done = open(files); !done) return done;
    if (auto done = handle->sync_data(); !done) return done;
    durable = end;
    return {};
  }
  /// Gives back the space behind the end.
  result<void> cut() {
    allocated = zeroed = end;
    return handle->truncate(end);
  }
  void close() {
    handle = nullptr;
    permit = nullptr;
  }
  void close_unless_permitted(file_system& files, file_use use) {
    if (handle && !permit) permit = files.permit(use);
    if (!permit) close();
  }
};

} // namespace troupe::storage
