// Receives an archive from a client and writes the files of its stream, within the limits of the
// account and the server.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "actors/jetstream/backup/transfer.hpp"
#include "actors/jetstream/manager/manager_parts.hpp"

namespace troupe::jetstream {

/// Passes from the manager to the transfer's thread and back.
struct restore_job {
  transfer of;
  stream_config config;
  storage::stream_meta meta;
  std::uint64_t id = 0; // of the stream, also in memory
  stream_place place;
  consumer_limits limits;
  std::int64_t max_payload = 0;
  std::unique_ptr<stream_usage> usage;
  std::shared_ptr<cold_tools> cold; // may be null
  // A migration keeps its copy open, and leaves it to the stream's first actor.
  std::shared_ptr<storage::file_opener> opener;
  std::shared_ptr<prepared_store> prepared;

  bool has_begun = false; // the request is answered
  std::optional<api_error> failure;
  std::string reply; // of the last chunk, which is not answered yet
  std::uint64_t bytes = 0;
};
using restore_job_ptr = std::shared_ptr<restore_job>;

/// Answers the request and all chunks but the last. Returns when the files are durable and closed,
/// or with a `failure`.
void receive_restore(restore_job& job);

} // namespace troupe::jetstream
