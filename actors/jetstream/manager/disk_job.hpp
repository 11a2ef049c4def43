// The steps of a `slot_core` that wait for the disk. A job has copies of all that it needs, and
// touches no catalog. Thread: any; one job for a stream at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "actors/jetstream/manager/manager_parts.hpp"

namespace troupe::jetstream {

/// Passes from the manager to a thread of its pool and back.
struct disk_job {
  std::string account, name;
  slot_step step;
  slot_order order;
  local_stream stream;
  bool follows_failure = false; // writes or a reopening of the last actor may still be under way
  stream_succession carried;    // `open_files` uses it up, `regroup` changes it
  stream_setup setup;           // for `open_files`, as far as the manager knows it
  stream_handle suspended;      // takes the files of `open_files`, in place of a new actor

  step_result done;
  spawned_stream spawned;
  std::weak_ptr<storage::file_system> files; // of `spawned`
  consumer_page consumers;
};
using disk_job_ptr = std::shared_ptr<disk_job>;

void carry_out(const manager_parts& parts, disk_job& job);

/// A memory stream gets new, empty files unless `memory` has some. Does not wait.
result<stream_place> place_of(const node_storage& node, const storage::stream_meta& meta,
                              const stream_config& config,
                              std::shared_ptr<storage::file_system> memory = nullptr);

} // namespace troupe::jetstream
