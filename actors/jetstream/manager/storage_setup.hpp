// The disk of a node and the sizes of its files. A server takes the defaults; the simulation has a
// disk of its own, and small sizes that make rare paths common.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "actors/jetstream/cold/cold_setup.hpp"
#include "actors/jetstream/space/deferral_limits.hpp"
#include "actors/jetstream/space/draft_limits.hpp"
#include "storage/disk_reserve.hpp"
#include "storage/journal.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

struct storage_setup {
  std::shared_ptr<storage::file_system> disk; // nullptr: the kernel's
  std::size_t segment_bytes = 0;              // see store_options
  std::size_t file_segment_bytes = 0;         // of file streams, if `segment_bytes` is 0
  std::size_t recent_bytes = storage::store_options{}.recent_bytes;
  std::uint64_t group_size = storage::store_options{}.group_size;
  std::uint64_t journal_bytes = storage::journal::usual_file_bytes;
  std::uint64_t spare_step_bytes = storage::disk_reserve::usual_step_bytes;
  std::uint64_t log_part_bytes = 0; // of the replicas' log; 0: by `max_file` and the volume
  std::shared_ptr<storage::page_cache> cache; // nullptr: one by `index_cache`
  bool pages = true;                          // false: the streams get no cache
  std::function<bool()> withholds_page{};     // see store_options
  deferral_limits deferral{};                 // a small log lowers its bytes
  draft_limits drafts{};                      // a small log has none
  cold_setup cold{};
};

} // namespace troupe::jetstream
