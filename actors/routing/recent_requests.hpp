// The latest acks and pulls that a shard's workers have sent to each replicated stream.
//
// A stream has two blocks for its acks and two for its pulls. Once the newer block cannot grow, it
// replaces the older one, so a request costs one copy and a busy stream allocates nothing. No
// stream evicts the requests of another, and half of the node's budget is kept for small blocks.
//
// Pure; times are those of the steady clock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/repeated_requests.hpp"

namespace troupe::routing {

class recent_requests {
public:
  using nanos = std::chrono::nanoseconds;

  /// The largest request that is kept, and the largest block that counts as small.
  static constexpr std::size_t small_block_bytes = 4 << 10;
  static constexpr std::size_t max_ack_block_bytes = 512 << 10, max_pull_block_bytes = 32 << 10;
  static constexpr std::size_t max_shard_bytes = 16 << 20, max_node_bytes = 128 << 20;
  /// Streams whose Raft group is unknown may not exist, since a client can send any name. They
  /// get memory only while the node uses less than `max_unknown_bytes`.
  static constexpr std::size_t max_unknown_streams = 1024, max_unknown_bytes = max_node_bytes / 4;

  /// `node_bytes` counts the memory of all shards.
  explicit recent_requests(std::atomic<std::size_t>& node_bytes) : node_bytes_(node_bytes) {}
  ~recent_requests() { node_bytes_ -= bytes_; }
  recent_requests(const recent_requests&) = delete;
  recent_requests& operator=(const recent_requests&) = delete;

  /// Copies a request, as far as the bounds allow. `raft_group` is the one whose consumer wants it,
  /// or 0 between two leaders. Another group than before is another stream of that name, so the
  /// earlier requests are dropped.
  void add(const ack_or_pull& to, std::uint64_t raft_group, const repeated_request& request,
           nanos now);
  /// Returns the requests for a leader of that group: the acks in their order, and then the pulls.
  /// The views are valid until the next change.
  std::vector<repeated_request> repeats_for(std::string_view stream, std::uint64_t raft_group,
                                            nanos now);
  /// Frees the blocks and the streams that have only outdated requests.
  void expire(nanos now);

  bool has(std::string_view stream) const { return streams_.contains(stream); }
  bool empty() const { return streams_.empty(); }

private:
  struct block {
    std::string records;
    std::size_t room = 0; // reserved in `records`, and counted in the budgets
    nanos last_at{};
  };
  struct block_pair {
    block older, newer;
  };
  struct stream_requests {
    block_pair acks, pulls;
    std::uint64_t raft_group = 0;
    nanos last_at{};
  };
  using stream_map = std::map<std::string, stream_requests, std::less<>>;

  static std::size_t cost_of(std::string_view stream);
  static void read(const block& from, nanos max_age, nanos now, std::vector<repeated_request>& out);
  /// Returns nullptr if a new stream is beyond a bound.
  stream_requests* find_or_add(std::string_view stream, std::uint64_t raft_group);
  void set_group(stream_requests& of, std::uint64_t raft_group);
  /// Returns whether the block has room for `bytes` more, after growing if the bounds allow that.
  bool make_room(block& in, std::size_t bytes, std::size_t max_block_bytes,
                 std::uint64_t raft_group);
  /// Returns whether the node's budget lets a stream of that group have `growth` more bytes.
  bool may_grow(std::uint64_t raft_group, std::size_t growth) const;
  void expire_blocks(block_pair& blocks, nanos before);
  void release(block& one);
  void release_all(stream_requests& of);
  void count(std::size_t growth);

  std::atomic<std::size_t>& node_bytes_;
  stream_map streams_;
  stream_map::value_type* latest_ = nullptr;
  std::size_t bytes_ = 0, unknown_streams_ = 0;
};

} // namespace troupe::routing
