// The folders of nats-server's store: its streams, and all of a stream but the messages.
//
// Only reads. Waits for the disk. A file that cannot be read is an error, never a missing one.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/result.hpp"
#include "storage/consumer_state.hpp"
#include "storage/files/file_system.hpp"
#include "storage/import/go_format.hpp"

namespace troupe::storage {

struct go_folder {
  std::string account, name, path;
};

struct go_store {
  std::vector<go_folder> streams;
  std::string meta_group; // its folder; empty unless the server was one of a cluster
};

/// `root` has a folder for each account. If it is missing, the store is empty.
result<go_store> list_go_store(file_system& files, const std::string& root);

/// Differs between the servers of a cluster. Empty if `meta_group` does not tell.
std::string read_go_server_mark(file_system& files, const std::string& meta_group);

/// The paths of the blocks in a folder `msgs`, by their numbers.
result<std::map<uint64_t, std::string>> list_go_blocks(file_system& files,
                                                       const std::string& folder);

/// Whether no index of this stream or Raft group has the checksum of its last record. nats-server
/// writes the index when it stops, and seldom before. False if the files are encrypted or
/// unreadable.
bool has_stale_index(file_system& files, const std::string& folder);

/// Tells the streams of one name apart, and the times of one stream.
struct go_mark {
  int64_t created = 0;
  uint64_t last_sum = 0; // the checksum of the last record; 0 without one
};

/// Reads `meta.inf` and eight bytes. `unauthorized` if the stream is encrypted.
result<go_mark> read_go_mark(file_system& files, const go_folder& folder);

struct go_consumer {
  std::string name;
  consumer_config config;
  int64_t created = 0;
  consumer_state state;
  int64_t replicas = 0;   // as configured
  bool has_state = false; // otherwise its deliver policy says where it starts
};

/// Its configurations are fit for one node.
struct go_stream_setup {
  go_mark mark;
  stream_config config;
  int64_t replicas = 1;               // as configured
  std::vector<go_consumer> consumers; // in the order of the names
  go_sources sources;                 // only configured ones, under the keys of source_key()
  std::vector<std::string> notes;     // damage that does not prevent the import
};

result<go_stream_setup> read_go_setup(file_system& files, const go_folder& folder);

} // namespace troupe::storage
