// The messages of an open atomic batch. A stream's actor passes them on to its successor.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::jetstream {

struct staged_batch {
  struct message {
    std::string subject, headers, body;
  };
  std::vector<message> messages;
  std::int64_t bytes = 0;
};

/// By their ids.
using staged_batches = std::map<std::string, staged_batch>;

} // namespace troupe::jetstream
