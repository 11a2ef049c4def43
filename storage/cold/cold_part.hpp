// What a store knows of a cold segment beyond a paged one.
//
// Owned by its store; only the object is for other threads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "storage/cold/cold_change.hpp"

namespace troupe::storage {

class cold_object;

struct cold_part {
  std::shared_ptr<cold_object> object;
  /// The runs of its list that have lost messages. With them, totals need no postings.
  std::map<uint32_t, cold_run> changed_runs{};
  int64_t first_time = 0;   // of its first message
  bool has_erasure = false; // the object has bytes that must go
  bool is_awaited = false;  // a call has missed bytes of the object since its last prefetch
};

} // namespace troupe::storage
