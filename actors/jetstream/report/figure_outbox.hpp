// Decides which figures of this node's streams go to which peer: those that have changed, and all
// for a peer that has come up. Messages may be lost, so `repeat_some` goes round all streams.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "actors/jetstream/report/stream_figures.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

class figure_outbox {
public:
  static constexpr std::size_t most_per_message = 2048, repeated_at_once = 256;

  /// The peers that are up.
  void set_peers(const std::map<raft::node_id, raft::incarnation>& peers);
  void put(const stream_figures& figures);
  /// Queues the next streams of the round, and returns them.
  std::vector<stream_figures> repeat_some();
  /// Each call goes on behind the last one, so that busy streams starve no others.
  std::vector<stream_figures> take(raft::node_id peer);

private:
  using by_id = std::map<std::uint64_t, stream_figures>;
  struct peer_queue {
    raft::incarnation start{};
    by_id due;
    std::uint64_t last = 0;
  };

  static std::vector<stream_figures> next_of(const by_id& all, std::uint64_t& last,
                                             std::size_t most);

  by_id served_;
  std::map<raft::node_id, peer_queue> peers_;
  std::uint64_t last_repeated_ = 0;
};

} // namespace troupe::jetstream
