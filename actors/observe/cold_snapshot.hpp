// What monitoring is told of cold storage. No text has a secret.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::observe {

/// An object that is missing, damaged or archived. Its readers wait.
struct bad_cold_object {
  std::string name, reason;
  std::uint64_t first = 0, last = 0; // sequences
};

/// Of a stream on this node that has cold messages, or is to get some.
struct cold_stream_snapshot {
  std::string account, stream;
  bool is_leader = false; // the members from `backlog_bytes` on are a leader's
  std::uint64_t local_bytes = 0, cold_bytes = 0, cold_messages = 0;
  std::uint64_t objects = 0, object_bytes = 0;
  std::uint64_t unused_objects = 0;           // that wait for their deletion
  std::uint64_t backlog_bytes = 0;            // due, and not uploaded yet
  std::string upload_obstacle{};              // why due messages stay local; empty: nothing does
  std::vector<bad_cold_object> bad_objects{}; // the first few
};

struct cold_snapshot {
  std::string url;
  bool is_read_only = false;
  std::string store_error{}; // of the last request, if that has failed
  /// Why this node writes nothing, or deletes nothing; empty if it does.
  std::string missing_claim{}, foreign_claim{};
  bool keeps_versions = false; // the bucket hides deleted objects and keeps their bytes
  std::uint64_t cache_bytes = 0;
  std::uint64_t puts = 0, gets = 0, deletes = 0, lists = 0, failures = 0; // requests
  std::uint64_t put_bytes = 0, get_bytes = 0;
  std::vector<cold_stream_snapshot> streams{};
  std::uint64_t actor_restarts = 0; // of the actor for claims
  std::string actor_error{};
};

} // namespace troupe::observe
