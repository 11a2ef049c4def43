// The decisions of the meta leader: admits nodes, adopts their streams, and checks and places the
// streams that clients ask for. It decides on the catalog with all proposals in flight, so its
// owner holds each reply until these are committed.
//
// Pure. Lives as long as one leadership.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/members/member_core.hpp"
#include "actors/jetstream/meta/admission.hpp"
#include "actors/jetstream/meta/adoption.hpp"
#include "actors/jetstream/meta/meta_calls.hpp"
#include "actors/jetstream/meta/placement.hpp"

namespace troupe::jetstream {

class meta_core {
public:
  /// Appends the command to the group's log at that level, and returns its index.
  using proposer = std::function<raft::log_index(const catalog_command&, level_number)>;

  /// The first command raises a catalog that is below `floor_level`.
  meta_core(meta_catalog committed, proposer propose, std::uint64_t seed = 0)
      : catalog_(std::move(committed)), propose_(std::move(propose)),
        members_(catalog_, view_, seed,
                 [this](const catalog_command& one) { this->propose(one); }) {
    set_level(floor_level);
  }
  meta_core(const meta_core&) = delete;
  meta_core& operator=(const meta_core&) = delete;

  /// Admits new nodes, and adopts the offered streams once all nodes that are up have made theirs.
  void on_view(domain_view view);
  void on_offer(raft::node_id from, offer_call offer);
  void on_removals_done(const removals_done& done);
  void on_ended(const ended_restores& ended);
  /// The reply has a response if the edit is refused. An empty edit only compares the revision.
  call_reply edit_consumers(raft::node_id from, const consumer_edit& edit);
  /// The reply has a response if the edit is refused.
  call_reply edit_claims(claim_edit edit);
  /// False while a node that is up may have streams that the catalog lacks. An answer could then
  /// deny such a stream, or give its name to another one. One sick node must not stop the API, so
  /// each is awaited for 30 s in all, however often it restarts.
  bool is_complete() const;
  /// `now`: nanoseconds since 1970. `new_id` is random.
  call_reply change(const change_call& call, std::int64_t now, std::uint64_t new_id);
  std::vector<raft::node_id> voters() const;
  member_core& members() { return members_; }
  /// At once, as far as all members speak it. Returns the text for the operator.
  std::string raise_level();
  /// For the server's log.
  std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

private:
  /// Keeps a command out of the log if it would fail there, on every node and at every start.
  result<void> try_propose(const catalog_command& command);
  void propose(const catalog_command& command);
  /// The same for a client's configuration, whose fault is no violated invariant.
  std::optional<api_error> propose_for_client(const catalog_command& command);
  /// The nodes that are up, have made no offer, and are not overdue.
  std::vector<raft::node_id> awaited() const;
  void adopt();
  /// Takes the streams out of the offer that cannot be adopted yet.
  void note_waiting(raft::node_id from, offer_call& offer);
  void end_waits();
  /// The refusal of any change but the deletion of a stream that this release cannot read.
  std::optional<api_error> check_unsupported(const change_call& call) const;
  call_reply create(const change_call& call, std::int64_t now, std::uint64_t new_id);
  call_reply restore(const change_call& call);
  void end_restores_of_absent_nodes();
  void set_level(level_number level);
  call_reply update(const change_call& call);
  call_reply remove(const change_call& call);
  stream_admission admission(const change_call& call) const;
  /// The cancellation of a scaling is a scaling too.
  std::optional<api_error> check_cancel(const change_call& call) const;
  call_reply refusal_of(const change_call& call, const api_error& why) const;
  call_reply confirm(const change_call& call, bool has_changed) const;

  meta_catalog catalog_;
  proposer propose_;
  domain_view view_;
  member_core members_;
  std::map<raft::node_id, offer_call> offers_;
  waiting_streams waiting_;
  std::vector<std::string> warnings_;
  std::map<raft::node_id, std::chrono::nanoseconds> waited_; // for their offers
};

} // namespace troupe::jetstream
