// Chooses the servers that a stream is to have after an update, an operator's order or the removal
// of a server, and writes that wish into its entry. The caller proposes the entry.
//
// Pure. Part of `meta_core`.
#pragma once

#include <map>
#include <optional>
#include <random>

#include "actors/jetstream/meta/placement.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

namespace troupe::jetstream {

class peer_planner {
public:
  using outcome = std::optional<api_error>;

  /// `seed`: for the ids of new groups.
  peer_planner(const meta_catalog& catalog, const domain_view& view, std::uint64_t seed)
      : catalog_(catalog), view_(view), random_(seed) {}

  /// The streams may have other sizes now.
  void on_view() { needs_.reset(); }

  /// Scales or moves it, if `next` asks for that. With fewer replicas it keeps `leader`.
  outcome update(stream_assignment& stream, const stream_config& next, raft::node_id leader);
  /// Gives the replica of `node` to a server that is up and has the further `tags`.
  outcome replace(stream_assignment& stream, raft::node_id node, change_kind kind,
                  const std::vector<std::string>& tags = {});
  /// As `replace`; where no server fits, the stream goes on with one replica less, if it keeps a
  /// majority.
  outcome evacuate(stream_assignment& stream, raft::node_id node);
  /// ACCOUNT.STREAM.MOVE.
  outcome move(stream_assignment& stream, const move_request& asked);
  outcome cancel(stream_assignment& stream);

  /// It is to be on a server that departs, or has fewer replicas than it should.
  bool needs_mending(const stream_assignment& stream, const stream_config& config) const;
  /// As far as servers are up for it. False: nothing has changed.
  bool mend(stream_assignment& stream, stream_config config);

private:
  using bytes_by_node = std::map<std::pair<raft::node_id, storage_type>, std::uint64_t>;

  placement_request request_for(const stream_assignment& stream, const stream_config& config);
  /// Its size or its reservation, whichever is more.
  std::uint64_t need_of(const stream_assignment& stream, const stream_config& config) const;
  /// Visits all streams, at most once for a view.
  bytes_by_node& needs();
  std::vector<raft::node_id> too_small_for(std::uint64_t bytes, storage_type kind);
  /// Returns whether the stream is to go on from one of its two peers, while the other is down. A
  /// third peer would delay that: see `survivor_core.hpp`.
  bool awaits_survivor(const stream_assignment& stream) const;
  const stream_config& config_of(const stream_assignment& stream) const;
  bool wish(stream_assignment& stream, const stream_config& config,
            std::vector<raft::node_id> wanted, change_kind kind);

  const meta_catalog& catalog_;
  const domain_view& view_;
  std::mt19937_64 random_;
  std::optional<bytes_by_node> needs_;
};

} // namespace troupe::jetstream
