// The streams and durable consumers of a nats-server cluster, as its meta group has assigned them.
// Each server has this list, also of those that lie elsewhere or only in memory.
//
// Only read_go_assignments() waits for the disk. Safe on any bytes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

enum class go_storage : uint8_t { file, memory };

struct go_assignment {
  go_storage storage = go_storage::file;
  int64_t created = 0; // the same on all servers; 0: not known
  std::map<std::string, go_storage> consumers;
};

/// By account and stream.
using go_assignments = std::map<std::pair<std::string, std::string>, go_assignment>;

/// `data`: the payload of a snapshot of the meta group.
result<void> apply_go_snapshot(std::string_view data, go_assignments& to);
/// `record`: the body of a message in the meta group's log.
result<void> apply_go_log_record(std::string_view record, go_assignments& to);

/// `folder` is `_js_/_meta_` of the system account. The end of its log may not have been committed.
result<go_assignments> read_go_assignments(file_system& files, const std::string& folder);

} // namespace troupe::storage
