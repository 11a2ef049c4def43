// Judges what a server has against what a restore wants it to have. Clients and limits may have
// worked on the stream since. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/consumer_state.hpp"
#include "storage/message.hpp"

namespace troupe::jetstream {

struct archived_consumer {
  consumer_config config;
  storage::consumer_state state;
};
using archived_consumers = std::map<std::string, archived_consumer>;

/// From the documents of an archive.
result<archived_consumers> read_archived_consumers(std::string_view documents);

struct compared_stream {
  const stream_config& config;
  std::uint64_t last_seq = 0;
  bool existed = false;           // this restore has not made it
  std::chrono::nanoseconds age{}; // since this restore began to make it
  std::int64_t now = 0;           // as the times of messages
  std::uint64_t found_first = 0;  // the server's first sequence
  bool has_grown = false;         // it has taken messages behind those of the backup
};

/// Returns remarks, each behind "; ". An error names the first difference and counts the others.
result<std::string> compare_consumers(const archived_consumers& saved,
                                      const archived_consumers& found, const compared_stream& of);

/// Whether time, newer messages or the `found` consumers explain that the stream lacks this message
/// of the backup.
bool may_have_removed(const compared_stream& stream, const archived_consumers& found,
                      const storage::message_view& message);

} // namespace troupe::jetstream
