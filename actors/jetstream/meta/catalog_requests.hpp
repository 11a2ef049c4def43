// Answers the requests to the API of a cluster at the node where they have entered: changes of the
// catalog by a call to the meta leader, lists and account infos by asking the nodes concerned. The
// rest goes on to its stream.
//
// Part of the meta actor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/members/cluster_rescue.hpp"
#include "actors/jetstream/members/member_requests.hpp"
#include "actors/jetstream/meta/api_router.hpp"
#include "actors/jetstream/meta/migration_port.hpp"
#include "actors/jetstream/meta/restore_tickets.hpp"
#include "protocol/jetstream/stream_requests.hpp"

namespace troupe::jetstream {

class catalog_requests {
public:
  catalog_requests(const meta_context& context, api_router& router, call_port& calls,
                   const stream_catalog& local, cluster_rescue& rescue, migration_port& migration)
      : context_(context), router_(router), calls_(calls), local_(local),
        members_(router, calls, local), rescue_(rescue),
        foreign_(migration.connect(context, router)), restores_(context, router, calls) {}

  void serve(const routed_ptr& r);
  restore_tickets& restores() { return restores_; }

private:
  /// The limits of the caller's account, from the configuration or its claims.
  struct caller {
    account_share share;
    jetstream_server_limits server;
    jetstream_account_info info;
  };
  using reports = std::function<void(std::vector<node_report>)>;

  caller caller_of(routed_request& r) const;
  void serve_account(const routed_ptr& r, const caller& of);
  void serve_system(const routed_ptr& r);
  /// Nothing: the account has no limits for so many replicas.
  std::optional<change_call> call_for(const routed_request& r, const caller& of,
                                      std::int64_t replicas) const;
  void configure(const routed_ptr& r, const caller& of);
  void check_consumers(const routed_ptr& r, const change_call& call, const stream_config& next);
  /// Asks once more after a refusal that a restore which has ended may have caused.
  void ask_for_change(const routed_ptr& r, const change_call& call,
                      const call_port::on_reply& then);
  void supersede_updates(const routed_ptr& by);
  void propose(const routed_ptr& r, const change_call& call);
  void remove(const routed_ptr& r, const change_call& call, const std::string& response);
  void cancel_change(const routed_ptr& r, const caller& of);
  void restore(const routed_ptr& r, const caller& of);
  /// Passes a restore to the node `to`, which the meta leader has chosen to reserve it.
  void pass_restore(const routed_ptr& r, raft::node_id to);
  void list(const routed_ptr& r);
  /// `foreign`: the streams of nats-server during a migration.
  void list_with(const routed_ptr& r, const stream_list_request& asked,
                 std::vector<std::string> foreign);
  void list_infos(const routed_ptr& r, std::span<const std::string> names, const api_page& page,
                  const unmoved_streams::stream_infos& foreign);
  void account_info(const routed_ptr& r, jetstream_account_info info);
  /// Calls `then` with the reports of the nodes that answer in time.
  void gather(const routed_ptr& r, const std::map<raft::node_id, report_call>& wanted,
              reports then);

  const meta_context& context_;
  api_router& router_;
  call_port& calls_;
  const stream_catalog& local_;
  member_requests members_;
  cluster_rescue& rescue_;
  std::unique_ptr<unmoved_streams> foreign_;
  restore_tickets restores_;
  std::vector<std::weak_ptr<routed_request>> open_updates_;
};

} // namespace troupe::jetstream
