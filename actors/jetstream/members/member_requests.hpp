// Answers the requests that change the servers of a stream or of the cluster, at the node where
// they have entered.
//
// Part of the meta actor.
#pragma once

#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/meta/api_router.hpp"

namespace troupe::jetstream {

class member_requests {
public:
  member_requests(api_router& router, call_port& calls, const stream_catalog& local)
      : router_(router), calls_(calls), local_(local) {}

  /// A call with `changes_members`, whose caller may make it. `call` may bring limits.
  void serve(const routed_ptr& r, change_call call = {});

private:
  /// With the info of a stream in another account, from a node that has this version.
  void answer_move(const routed_ptr& r, raft::log_index version);
  /// Once the server has ceased to vote. One that hands its streams over may take longer.
  void answer_removal(const routed_ptr& r);

  api_router& router_;
  call_port& calls_;
  const stream_catalog& local_;
};

} // namespace troupe::jetstream
