// Decides which of the imported copies of a stream goes on, and which state each of its consumers
// gets. All nodes come to the same choice, since the copies have a total order. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "actors/jetstream/imported/copy_calls.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

struct remote_copy {
  raft::node_id node{};
  held_copy copy;
};

struct copy_choice {
  enum class outcome : std::uint8_t { waits, yields, goes_on } what = outcome::waits;
  std::int64_t servers = 0;           // of nats-server, whose copies are there
  std::vector<raft::node_id> holders; // the other nodes that have one
  bool do_copies_differ = false;
};

/// `others` have the account and the name of `own`.
copy_choice choose_copy(const held_copy& own, std::span<const remote_copy> others);

/// Two copies of one stream, and not of a stream and its namesake.
bool is_same_stream(const storage::copy_extent& one, const storage::copy_extent& other);

using consumers_by_name = std::map<std::string, storage::stored_consumer>;

/// Takes it if its name is new, or if it has come further. True if it was taken.
bool merge_consumer(consumers_by_name& into, storage::stored_consumer consumer);

} // namespace troupe::jetstream
