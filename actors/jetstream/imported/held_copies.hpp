// This node's imported copies of replicated streams. Each stays closed until it has the consumers
// of the other copies, or is dropped for one of them: else each node would take publishes.
//
// Thread: the manager's. Waits for the disk.
#pragma once

#include <string>
#include <vector>

#include "actors/jetstream/imported/copy_choice.hpp"
#include "actors/jetstream/manager/stream_supervisor.hpp"
#include "actors/jetstream/meta/local_orders.hpp"

namespace troupe::jetstream {

class held_copies {
public:
  /// Before any stream is opened. A copy that has nothing to wait for is not held.
  held_copies(const manager_parts& parts, stream_supervisor& supervisor);

  result<consumer_page> hand_over(const consumers_call& asked);
  /// Opens the stream, which the catalog then adopts.
  result<void> release(const release_copy& order);
  /// The stream with that id has all that `local` has. Reads the copy's files.
  bool has_heir(const stream_entry& local, std::uint64_t id) const;

private:
  result<void> load(stream_entry& stream);
  stream_ref find(const held_copy& which) const;
  std::string directory_of(const stream_entry& stream) const;
  result<consumers_by_name> consumers_of(const stream_entry& stream) const;
  result<void> store_consumers(const stream_entry& stream,
                               std::vector<storage::stored_consumer> theirs) const;
  /// Gives it its consumers and its number of replicas. May be repeated after a crash.
  result<void> complete(stream_entry& stream, std::vector<storage::stored_consumer> theirs);

  const manager_parts& parts_;
  stream_catalog& catalog_;
  stream_supervisor& supervisor_;
};

} // namespace troupe::jetstream
