#include "actors/node/link_setup.hpp"

#include <caf/actor_cast.hpp>

#include <random>

#include "actors/node/link_services.hpp"
#include "actors/routing/exchange.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe {

links::link_directory_ptr open_links(reactor& home, node_context& node,
                                     const std::vector<hub_handle>& hubs,
                                     std::string gateway_name) {
  const node_policy_ptr policy = node.policy();
  const routing::account_ptr system = node.accounts->find(policy->system_account);
  if (system && has_links(*policy->options))
    for (size_t r = 0; r < hubs.size(); ++r)
      node.accounts->exchange_of(static_cast<reactor_index>(r))->join_cluster(system);
  const hub_handle& handle = hubs[home.index()];
  auto* const hub = static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(handle));
  links::link_context context;
  context.home = &home;
  context.accounts = node.accounts;
  context.counters = node.counters[home.index()];
  context.pace = [hub, keeps_hub = handle](const routing::producer_ref& who, bool waits) {
    if (waits) hub->hold_producer_of(who);
    else hub->release_producer_of(who);
  };
  context.server_id = policy->info.server_id;
  context.gateway_name = std::move(gateway_name);
  context.accounts_come_later = policy->options->operators.enabled();
  context.seed = uint64_t{std::random_device{}()} << 32 | std::random_device{}();
  auto directory = std::make_shared<links::link_directory>(std::move(context));
  hub->pace_remote_producers([weak = std::weak_ptr(directory)](client_id who, bool waits) {
    if (const links::link_directory_ptr alive = weak.lock()) alive->pace(who, waits);
  });
  return directory;
}

} // namespace troupe
