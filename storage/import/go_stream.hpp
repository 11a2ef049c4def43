// Reads the messages of one stream of nats-server, or copies them with their sequences and times.
//
// Waits for the disk. Holds one block in memory at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

struct go_stream_end {
  stream_seq last{};
  int64_t last_time = 0;
  std::vector<std::string> notes; // each damaged file; its readable part was taken
};

using go_message_visitor = std::function<void(const message_view&)>;
struct go_message_sink {
  go_message_visitor message;
  std::function<result<void>()> end_of_block; // may be empty; an error ends the reading
};

/// The messages that are not removed, in their order. `directory` has the folder `msgs`, and is
/// only read.
result<go_stream_end> read_go_messages(file_system& files, const std::string& directory,
                                       std::string_view stream, const go_message_sink& sink);

/// `into` is new and begins at sequence 1; its jobs run here, and all is durable at the end.
result<go_stream_end> copy_go_messages(file_system& files, const std::string& directory,
                                       std::string_view stream, stream_store& into,
                                       const go_message_visitor& copied = {});

} // namespace troupe::storage
