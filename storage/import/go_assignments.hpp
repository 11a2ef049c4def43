// The streams and consumers of a nats-server cluster, as its meta group has assigned them.
// Each server has this list, also of those that lie elsewhere or only in memory.
//
// Only read_go_assignments() waits for the disk. Safe on any bytes.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/import/go_raft.hpp"

namespace troupe::storage {

enum class go_storage : uint8_t { file, memory };

/// Of a stream or a consumer.
struct go_placement {
  go_storage storage = go_storage::file;
  bool is_durable = true;
  std::string group; // of Raft
  std::set<std::string> peers;
  std::string config;
  std::set<std::string> updated; // the fields of `config` that the log has changed
};

/// `json`: the configuration in a server's files.
bool lacks_update(const go_placement& placed, std::string_view json);

struct go_assignment {
  go_placement stream;
  int64_t created = 0; // the same on all servers; 0: not known
  std::map<std::string, go_placement> consumers;
};

/// By account and stream.
using go_assignments = std::map<std::pair<std::string, std::string>, go_assignment>;

/// False: `data` is malformed.
bool apply_go_meta_entry(go_op op, std::string_view data, go_assignments& to);

/// `folder` is `_js_/_meta_` of the system account. The end of its log may not have been committed.
result<go_assignments> read_go_assignments(file_system& files, const std::string& folder);

} // namespace troupe::storage
