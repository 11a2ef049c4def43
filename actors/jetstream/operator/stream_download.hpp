// The backup of one stream: adds a part to its chain, reads the chain again and compares.
//
// One thread, which waits.
#pragma once

#include <cstdint>
#include <string>

#include "actors/jetstream/operator/operator_runs.hpp"

namespace troupe::jetstream {

struct download_order {
  std::string account, name;
  const storage::saved_stream* earlier = nullptr;
  std::uint64_t run = 0;
  std::uint64_t& last_part; // the run's count of its files
  bool merges = false;      // a chain that is mostly dead weight
};

struct downloaded_stream {
  storage::saved_stream saved;
  std::uint64_t new_messages = 0;
};

/// A failure leaves no file.
result<downloaded_stream> download_stream(api_client& server, const storage::backup_set& to,
                                          const download_order& order, const run_output& out);

} // namespace troupe::jetstream
