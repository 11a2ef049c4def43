// Reads a file that an operator has named: a configuration, a key, a token or a cache. The files of
// streams go through storage::file_system instead.
//
// The calling thread waits for the disk.
#pragma once

#include <cstddef>
#include <string>

#include "protocol/result.hpp"
#include "protocol/secret_bytes.hpp"

namespace troupe::config {

struct read_rules {
  bool follows_symlink = true;
  bool names_path = true; // in errors; false where an operator may have typed a key as the path
};

/// Reads the whole file, which may be a pipe, and leaves no copy of its bytes in freed memory.
/// Errors name the system's cause: `not_found`, `limit_exceeded` above `max_bytes`, or `io_failed`.
result<secret_bytes> read_file(const std::string& path, size_t max_bytes, read_rules rules = {});

} // namespace troupe::config
