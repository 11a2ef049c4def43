#include "actors/node/leaf_setup.hpp"

#include <caf/actor_cast.hpp>

#include <unistd.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "actors/leaf/leaf_actor.hpp"
#include "actors/node/listener.hpp"
#include "actors/observe/logger.hpp"
#include "actors/session/ask_slices.hpp"
#include "protocol/host_port.hpp"

namespace troupe {

struct leaf_service::inside {
  // Kept until the reactors have stopped, so that no other thread drops the last reference.
  leaf::leaf_handle handle;
  leaf::leaf_actor* actor = nullptr; // only within jobs
  leaf::job_poster post;
  leaf::leaf_threads threads; // end first, since their jobs know the actor
  uint16_t port = 0;
  int listener = -1; // passes to the actor in `open`
  std::mutex mutex;  // of `rules`
  leaf::leaf_rules_ptr rules;

  /// After an error the job may still run: it has to own what it writes to.
  result<void> await(caf::scoped_actor& self, std::function<void()> job) const {
    result<void> outcome;
    self->request(handle, answer_within, std::make_shared<std::function<void()>>(std::move(job)))
        .receive([] {}, [&](const caf::error& e) { outcome = no_answer(e, self->home_system()); });
    return outcome;
  }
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

result<std::unique_ptr<leaf_service>> leaf_service::bind(const node_policy& policy) {
  auto service = std::make_unique<leaf_service>();
  inside& in = *service->inside_;
  if (const config::leaf_options own = config::leafnodes_with_defaults(*policy.options);
      own.port != 0) {
    const auto bound = bind_socket(own.host, own.port);
    if (!bound)
      return error{bound.error().code,
                   "Error listening on leafnode port: " + std::to_string(own.port) + " - "
                       + bound.error().context};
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
                        std::shared_ptr<links::link_directory> directory) {
  inside& in = *inside_;
  in.handle = spawn_pinned<leaf::leaf_actor>(
      home, leaf::leaf_parts{in.rules, std::exchange(in.listener, -1), node, std::move(directory),
                             hubs[home.index()], &in.threads});
  in.actor = static_cast<leaf::leaf_actor*>(caf::actor_cast<caf::abstract_actor*>(in.handle));
  in.post = leaf::poster_for(in.handle);
  // The drivers do not run yet, so this thread may still touch the hubs.
  for (const hub_handle& hub : hubs) {
    leaf_hooks hooks;
    hooks.adopt = [&in](std::unique_ptr<transport> socket, const std::string& ip, uint16_t from) {
      const auto held = std::make_shared<std::unique_ptr<transport>>(std::move(socket));
      in.post([&in, held, ip, from] { in.actor->adopt(std::move(*held), {ip, from}); });
    };
    if (hub == hubs[home.index()])
      hooks.renew = [&in] { in.post([&in] { in.actor->renew_members(); }); };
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
  inside_->post([to = inside_->actor, now = *rules] { to->apply(now); });
}

void leaf_service::cluster_changed(std::string name, std::vector<std::string> peer_urls) {
  inside_->post([to = inside_->actor, name = std::move(name), urls = std::move(peer_urls)] {
    to->on_cluster_change(name, urls);
  });
}

void leaf_service::enter_lame_duck() {
  inside_->post([to = inside_->actor] { to->stop_connecting(); });
}

void leaf_service::close() {
  inside_->post([to = inside_->actor] { to->stop(); });
}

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
                                                    observe::routed_interest what) const {
  struct progress {
    observe::leaf_snapshot all;
    size_t listed = 0; // links whose subscriptions are complete
  };
  caf::scoped_actor self{system};
  const auto at = std::make_shared<progress>();
  leaf::leaf_actor* const from = inside_->actor;
  result<void> good = inside_->await(self, [at, from] { at->all = from->report(); });
  while (good && what == observe::routed_interest::list && at->listed < at->all.links.size())
    good = inside_->await(self, [at, from] {
      if (!from->list_subscriptions(at->all.links[at->listed])) ++at->listed;
    });
  if (!good) return good.error();
  at->all.port = port();
  return std::move(at->all);
}

bool leaf_service::kick(caf::actor_system& system, uint64_t id) const {
  caf::scoped_actor self{system};
  const auto found = std::make_shared<bool>(false);
  return inside_->await(self, [to = inside_->actor, found, id] { *found = to->kick(id); })
         && *found;
}

caf::actor leaf_service::actor() const { return caf::actor_cast<caf::actor>(inside_->handle); }

uint16_t leaf_service::port() const { return inside_->port; }

std::string leaf_service::url() const {
  const std::lock_guard lock(inside_->mutex);
  return inside_->rules->options.no_advertise ? "" : inside_->rules->self.ip;
}

} // namespace troupe
