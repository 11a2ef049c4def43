// Compares a stream of nats-server with one of a store, which is read from its files.
//
// Waits for the disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/import/go_folder.hpp"
#include "storage/tools/content_hash.hpp"
#include "storage/tools/inspection.hpp"

namespace troupe::storage {

/// The sequences, times, subjects, headers and bodies of a stream, in their order.
struct message_digest {
  content_hash hash;
  uint64_t messages = 0;
  stream_seq last{}; // of the stream; that message may be gone

  void add(const message_view& message);
};

/// Of the configurations, the consumers' progress and the last record's checksum.
std::string setup_hash(const go_stream_setup& setup);

/// The consumer as it is stored beside these messages.
result<stored_consumer> imported_consumer(const go_consumer& consumer, const stream_store& store);

struct stream_comparison {
  /// Why the stream is not nats-server's; then consumers were not compared. Empty if it is.
  std::string difference;
  std::vector<stored_consumer> missing_consumers;
  std::vector<std::string> consumer_differences;
  bool lacks_source_positions = false;
  /// It has later messages or more consumers, as the copy on another server of a cluster may.
  bool has_more = false;

  bool has_all() const {
    return difference.empty() && missing_consumers.empty() && consumer_differences.empty()
           && !lacks_source_positions;
  }
};

result<stream_comparison> compare_streams(const go_stream_setup& theirs,
                                          const message_digest& their_messages,
                                          const inspected_stream& ours);

} // namespace troupe::storage
