#include "actors/node/link_directories.hpp"

#include <caf/actor_cast.hpp>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "actors/links/directory_actor.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/session/ask_slices.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe {

void link_directories::open(node_context& node, const std::vector<hub_handle>& hubs,
                            routing::shard_environment& shards) {
  const node_policy_ptr policy = node.policy();
  for (const hub_handle& handle : hubs) {
    auto* const hub = static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(handle));
    links::link_context context;
    context.home = &hub->home();
    context.accounts = node.accounts;
    context.pace = [hub, keeps_hub = handle](const auto& who, const auto& notice) {
      hub->pace(who, notice);
    };
    context.slow_policy = [hub] { return hub->policy().options->slow_consumer_policy; };
    context.server_id = policy->info.server_id;
    context.gateway_name = policy->options->gateway.name;
    context.accounts_come_later = policy->options->operators.enabled();
    context.seed = random_seed();
    const links::directory_handle& added = handles_.emplace_back(
        spawn_pinned<links::directory_actor>(hub->home(), std::move(context)));
    shards.watchers.push_back(caf::actor_cast<caf::weak_actor_ptr>(added));
    hub->pace_remote_producers(
        [directory = static_cast<links::directory_actor*>(caf::actor_cast<caf::abstract_actor*>(
             added))](client_id who, const pace_notice& notice) { directory->pace(who, notice); });
  }
}

result<std::vector<links::interest_row>>
link_directories::gather_interest(caf::scoped_actor& self, std::vector<links::link_number> numbers,
                                  bool list) const {
  std::vector<links::interest_row> rows;
  if (numbers.empty()) return rows;
  const auto key_of = [](const links::interest_row& row) {
    return std::tie(row.link, row.account);
  };
  const auto take = [&](const links::interest_slice&, links::interest_report& part) {
    for (links::interest_row& row : part.rows) {
      if (rows.empty() || key_of(rows.back()) != key_of(row)) rows.push_back(std::move(row));
      else std::ranges::move(row.filters, std::back_inserter(rows.back().filters));
    }
  };
  const links::interest_slice first{
      std::make_shared<const std::vector<links::link_number>>(std::move(numbers)), list};
  for (const links::directory_handle& directory : handles_)
    if (auto failure = ask_all<links::interest_report_ptr>(self, directory, first, take))
      return *failure;
  std::ranges::sort(rows, {}, key_of);
  return rows;
}

} // namespace troupe
