// How far an open fast batch has come. A leader that hands over passes it on.
#pragma once

#include <cstdint>
#include <string>

#include "storage/message.hpp"

namespace troupe::jetstream {

struct fast_batch_state {
  bool allows_gaps = false;
  std::uint64_t window = 0, max_window = 0;
  std::uint64_t received = 0, acknowledged = 0; // sequences of the batch
  stream_seq stored{};                          // of its last stored message
};

struct open_fast_batch {
  std::string id;
  fast_batch_state state;
};

} // namespace troupe::jetstream
