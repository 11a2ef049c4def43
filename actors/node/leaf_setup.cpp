#include "actors/node/leaf_setup.hpp"

#include <caf/actor_cast.hpp>

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <utility>

#include "actors/leaf/leaf_actor.hpp"
#include "actors/node/link_directories.hpp"
#include "actors/observe/logger.hpp"
#include "actors/session/ask_slices.hpp"
#include "protocol/host_port.hpp"

namespace troupe {

struct leaf_service::inside {
  // Kept until the reactors have stopped, so that no other thread drops the last reference.
  leaf::leaf_handle handle;
  uint16_t port = 0;
  int listener = -1; // passes to the actor in `open`
  std::mutex mutex;  // of `rules`
  leaf::leaf_rules_ptr rules;
};

bool has_leafs(const config::server_options& options) {
  return options.leafnodes.port != 0 || !options.leafnodes.remotes.empty();
}

bool judges_leaf_peers(const config::leaf_options& options) {
  const auto judges = [](const auto& block) {
    return block.tls && block.tls->ocsp_peer && block.tls->ocsp_peer->verify;
  };
  return judges(options) || std::ranges::any_of(options.remotes, judges);
}

leaf_service::leaf_service() : inside_(std::make_unique<inside>()) {}

leaf_service::~leaf_service() {
  if (inside_->listener >= 0) ::close(inside_->listener);
}

result<std::unique_ptr<leaf_service>> leaf_service::bind(const node_policy& policy,
                                                         std::vector<bound_socket>& not_open) {
  auto service = std::make_unique<leaf_service>();
  inside& in = *service->inside_;
  if (const config::leaf_options own = config::leafnodes_with_defaults(*policy.options);
      own.port != 0) {
    const auto bound = bind_socket(own.host, own.port, listening::later);
    if (!bound)
      return error{bound.error().code,
                   "Error listening on leafnode port: " + std::to_string(own.port) + " - "
                       + bound.error().context};
    not_open.push_back(*bound);
    in.listener = bound->fd;
    in.port = bound->port;
  }
  auto rules = leaf::make_leaf_rules(policy, in.port);
  if (!rules) return rules.error();
  in.rules = std::move(*rules);
  return service;
}

void leaf_service::open(reactor& home, const std::shared_ptr<node_context>& node,
                        const std::vector<hub_handle>& hubs,
                        std::shared_ptr<links::link_environment> links) {
  inside& in = *inside_;
  in.handle = spawn_pinned<leaf::leaf_actor>(
      home, leaf::leaf_parts{in.rules, std::exchange(in.listener, -1), node, std::move(links),
                             hubs[home.index()]});
  // The drivers do not run yet, so this thread may still touch the hubs.
  for (const hub_handle& hub : hubs) {
    leaf_hooks hooks;
    hooks.adopt = [&in](std::unique_ptr<transport> socket, const std::string& ip, uint16_t from) {
      caf::anon_send(in.handle, std::make_shared<links::open_socket>(
                                    links::open_socket{std::move(socket), {ip, from}}));
    };
    if (hub == hubs[home.index()])
      hooks.renew = [&in] { caf::anon_send(in.handle, leaf::renew_leafs{}); };
    static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(hub))
        ->serve_leafs(std::move(hooks));
  }
}

result<void> leaf_service::check(const node_policy& policy) const {
  const auto rules = leaf::make_leaf_rules(policy, inside_->port);
  return rules ? result<void>{} : rules.error();
}

void leaf_service::reload(const node_policy& policy) {
  const auto rules = leaf::make_leaf_rules(policy, inside_->port);
  if (!rules) return log::error("Leaf nodes go on by their old rules: {}", rules.error().context);
  const std::lock_guard lock(inside_->mutex);
  inside_->rules = *rules;
  caf::anon_send(inside_->handle, *rules);
}

void leaf_service::cluster_changed(std::string name, std::vector<std::string> peer_urls) {
  caf::anon_send(inside_->handle, leaf::leaf_cluster{std::move(name), std::move(peer_urls)});
}

void leaf_service::enter_lame_duck() { caf::anon_send(inside_->handle, links::lame_duck_begins{}); }

void leaf_service::close() { caf::anon_send(inside_->handle, links::stop_links{}); }

void leaf_service::announce(const config::server_options& options) const {
  const config::leaf_options own = config::leafnodes_with_defaults(options);
  if (port() != 0)
    log::info("Listening for leafnode connections on {}", join_host_port(own.host, port()));
  if (!own.advertise.empty() && !url().empty())
    log::info("Advertise address for leafnode is set to {}", url());
  if (std::ranges::any_of(own.remotes,
                          [](const auto& remote) { return remote.tls && remote.tls->insecure; }))
    log::warn("TLS certificate chain and hostname of solicited leafnodes will not be verified. DO "
              "NOT USE IN PRODUCTION!");
}

result<observe::leaf_snapshot> leaf_service::report(caf::actor_system& system,
                                                    const link_directories& directories,
                                                    observe::routed_interest what) const {
  caf::scoped_actor self{system};
  const auto report = ask_one<leaf::leaf_report_ptr>(self, inside_->handle, leaf::leaf_query{});
  if (!report) return report.error();
  observe::leaf_snapshot& all = (*report)->leafs;
  all.port = port();
  if (what != observe::routed_interest::list) return std::move(all);
  auto rows = directories.gather_interest(self, (*report)->numbers, true);
  if (!rows) return rows.error();
  for (links::interest_row& row : *rows)
    all.links[row.link].subs = std::move(row.filters);
  return std::move(all);
}

result<void> leaf_service::add_connections(caf::actor_system& system,
                                           const link_directories& directories,
                                           const connections_query& wanted,
                                           connections_report& to) const {
  caf::scoped_actor self{system};
  const auto found = ask_one<leaf::leaf_connections_ptr>(self, inside_->handle,
                                                         leaf::leaf_connections_query{wanted});
  if (!found) return found.error();
  auto& [leafs, numbers] = **found;
  if (!wanted.subs) numbers.clear();
  auto rows = directories.gather_interest(self, std::move(numbers), true);
  if (!rows) return rows.error();
  for (links::interest_row& row : *rows)
    for (observe::sub_snapshot& sub : row.filters) {
      sub.sid = sub.subject + (sub.queue.empty() ? "" : " ") + sub.queue;
      sub.cid = leafs.open[row.link].cid;
      leafs.open[row.link].subs.push_back(std::move(sub));
    }
  std::ranges::move(leafs.open, std::back_inserter(to.open));
  std::ranges::move(leafs.closed, std::back_inserter(to.closed));
  return {};
}

bool leaf_service::kick(caf::actor_system& system, uint64_t id) const {
  caf::scoped_actor self{system};
  const auto found = ask_one<bool>(self, inside_->handle, leaf::kick_leaf{links::link_id{id}});
  return found && *found;
}

caf::actor leaf_service::actor() const { return caf::actor_cast<caf::actor>(inside_->handle); }

uint16_t leaf_service::port() const { return inside_->port; }

std::string leaf_service::url() const {
  const std::lock_guard lock(inside_->mutex);
  return inside_->rules->options.no_advertise ? "" : inside_->rules->self.ip;
}

} // namespace troupe
