// Appends past the page cache, which shortens the sync and leaves the cache to bytes that are read.
// It writes whole pages, as the cache would, and so keeps a copy of the last one.
//
// One thread at a time, which may wait for the disk.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "storage/files/file_system.hpp"

namespace troupe::storage {

class direct_tail {
public:
  /// `cached` is the same file, and outlives this.
  direct_tail(file& cached, const std::string& path);
  ~direct_tail();
  direct_tail(const direct_tail&) = delete;
  direct_tail& operator=(const direct_tail&) = delete;

  /// False: the file system has no direct writes.
  bool is_usable() const { return fd_ >= 0; }
  /// Overwrites the rest of the last page with zeros. False: write it through the cache, which also
  /// tells the error.
  bool append(std::span<const iovec> pieces, size_t bytes, uint64_t offset);
  /// The disk has failed a write, which may have spoiled the start of its page. No sync tells that.
  bool has_failed() const { return has_failed_; }
  /// Another write has begun there.
  void on_write(uint64_t offset) {
    if (offset < end_) end_ = 0;
  }

private:
  bool write_pages(std::span<char> pages, uint64_t offset);

  alignas(file::page_bytes) char pages_[8 * file::page_bytes]{};
  file& cached_;
  int fd_;
  bool has_failed_ = false;
  uint64_t end_ = 0; // `pages_` begins with the part of a page that ends here
};

} // namespace troupe::storage
