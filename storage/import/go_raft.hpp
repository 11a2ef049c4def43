// The files of one Raft group of nats-server: its newest snapshot, and the log behind that.
//
// Only read_go_group() waits for the disk. Safe on any bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// The operations that the import reads; a log has others too.
enum class go_op : uint16_t {
  assign_stream = 0,
  assign_consumer = 1,
  remove_stream = 2,
  remove_consumer = 3,
  message = 4,
  purge = 5,
  delete_message = 6,
  delivery = 7,
  ack = 8,
  assign_compressed_consumer = 9,
  skip = 10,
  update_stream = 11,
  compressed_message = 14,
  batch_message = 16,
  batch_commit = 17,
  reset = 18,
  snapshot = 256, // has no number in nats-server
};

/// False: `data` is malformed.
using go_entry_visitor = std::function<bool(go_op op, std::string_view data)>;

/// `record`: the body of a message in a log. False: it is malformed.
bool read_go_log_record(std::string_view record, const go_entry_visitor& visit);

/// Visits the snapshot, then the entries. The last ones may not have been committed.
result<void> read_go_group(file_system& files, const std::string& folder,
                           const go_entry_visitor& visit);

/// One block of S2 with its size in front.
std::optional<std::string> expand_go_entry(std::string_view data, size_t max_bytes);

} // namespace troupe::storage
