// The meta leader's decisions about members: operators' orders for streams and servers, the reports
// that end a change, and the repair of streams that lack a server.
//
// Pure. Part of `meta_core`.
#pragma once

#include <functional>
#include <optional>

#include "actors/jetstream/members/peer_planner.hpp"
#include "actors/jetstream/meta/meta_calls.hpp"

namespace troupe::jetstream {

class member_core {
public:
  /// Applies the command to `catalog`.
  using proposer = std::function<void(const catalog_command&)>;

  member_core(const meta_catalog& catalog, const domain_view& view, std::uint64_t seed,
              proposer propose)
      : catalog_(catalog), view_(view), planner_(catalog, view, seed),
        propose_(std::move(propose)) {}

  peer_planner& planner() { return planner_; }

  /// After each change of the view.
  void on_view();
  /// A call with `changes_members`.
  std::optional<api_error> order(const change_call& call);
  void on_report(raft::node_id from, const peers_report& report);
  /// Returns the streams that it has rescued: those whose entries have not changed meanwhile.
  std::vector<stream_assignment> rescue(const rescue_call& call);
  /// The meta group goes on with these nodes alone. Before the first view.
  void on_seized(const std::vector<raft::node_id>& survivors);
  /// A removed server is up. With an empty store it joins anew; otherwise it first hands over the
  /// streams that wait for it.
  void on_return(raft::node_id node, bool is_empty);
  /// A renamed server has got an empty store: removes the member that it was, and returns that.
  std::optional<catalog_node> remove_predecessor();
  /// Proposes the entry, with the servers that it lacks.
  void propose_mended(stream_assignment stream);

private:
  std::optional<api_error> order_stream(const change_call& call, stream_assignment& stream);
  std::optional<api_error> order_server(const change_call& call);
  std::optional<api_error> remove_server(raft::node_id node);
  std::optional<api_error> evacuate(raft::node_id node);
  void set_role(raft::node_id node, node_role role);
  void mend_all();
  void forget_departed(stream_assignment& stream) const;
  std::optional<stream_assignment> entry_at(const stream_version& which) const;

  const meta_catalog& catalog_;
  const domain_view& view_;
  peer_planner planner_;
  proposer propose_;
  std::vector<raft::node_id> up_; // at the last `mend_all`
  std::chrono::nanoseconds mend_at_{};
};

} // namespace troupe::jetstream
