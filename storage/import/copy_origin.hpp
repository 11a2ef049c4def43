// The file `origin` of an imported stream: it is one of the copies of a nats-server cluster, and
// has not been served since. docs/internals/storage-format.md has the bytes.
//
// The functions with a `file_system` wait for the disk. The decoder is safe on any bytes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// What tells a copy from the others of its stream.
struct copy_extent {
  int64_t created = 0; // as the cluster has assigned it; 0: not known
  uint64_t first = 0, last = 0, messages = 0;
  bool is_damaged = false;
  bool operator==(const copy_extent&) const = default;
};

struct copy_origin {
  int64_t replicas = 1;
  copy_extent extent;
  /// Names for the servers whose stores have gone into this copy.
  std::vector<std::string> servers;
  /// Of the consumers that ask for more than one replica.
  std::map<std::string, int64_t> consumer_replicas;

  void add_server(const std::string& name);
  bool operator==(const copy_origin&) const = default;
};

std::string encode_origin(const copy_origin& origin);
std::optional<copy_origin> decode_origin(std::string_view bytes);

// `directory` is the stream's. Changes are durable when they return.

/// Nothing: the stream has no such file.
result<std::optional<copy_origin>> read_origin(file_system& files, const std::string& directory,
                                               const store_keys& keys);
result<void> write_origin(file_system& files, const std::string& directory,
                          const copy_origin& origin, const store_keys& keys);
result<void> remove_origin(file_system& files, const std::string& directory);

} // namespace troupe::storage
