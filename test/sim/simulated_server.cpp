#include "test/sim/simulated_server.hpp"

#include <caf/actor_cast.hpp>
#include <caf/after.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <map>
#include <stdexcept>
#include <utility>

#include "actors/jetstream/manager/account_share.hpp"
#include "actors/leaf/leaf_actor.hpp"
#include "actors/mqtt/mqtt_connection.hpp"
#include "actors/node/listener_setup.hpp"
#include "actors/routing/exchange.hpp"
#include "config/load.hpp"
#include "config/version.hpp"
#include "protocol/peer/pace_signal.hpp"
#include "test/sim/cluster_simulation.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr uint16_t client_port = 4222;

/// Each job is an event, and dials reach simulated servers only.
class simulated_workers final : public links::link_workers {
public:
  simulated_workers(cluster_simulation& world, simulated_server& server)
      : world_(world), server_(server) {}

  void run(work, lane_job job) override {
    server_.process.after(world_.up_to(3ms), std::move(job.work));
  }
  result<links::open_socket> connect(const std::string& address, nanos) override {
    return world_.dial(server_, address);
  }
  uint64_t random_below(uint64_t bound) override { return world_.below(bound); }

private:
  cluster_simulation& world_;
  simulated_server& server_;
};

/// Cached, since a search starts the same few servers again and again.
std::shared_ptr<const config::server_options> options_of(const std::string& text) {
  constexpr size_t most_known = 64;
  static std::map<std::string, std::shared_ptr<const config::server_options>> known;
  if (const auto found = known.find(text); found != known.end()) return found->second;
  const config::parse_outcome parsed = config::parse(text, "simulated.conf", {});
  if (parsed.failure) throw std::runtime_error("no configuration: " + text);
  config::load_result loaded = config::load(parsed.root);
  if (!loaded.ok()) throw std::runtime_error(loaded.to_string());
  if (known.size() == most_known) known.clear();
  return known[text] = std::make_shared<const config::server_options>(std::move(loaded.options));
}

template <class Actor, class Handle>
Actor& actor_behind(const Handle& handle) {
  return static_cast<Actor&>(*caf::actor_cast<caf::abstract_actor*>(handle));
}

} // namespace

// -- start and end --------------------------------------------------------------------------------

simulated_server::simulated_server(cluster_simulation& world, size_t number)
    : node(number), process(world, world.system, world.hosts[number]),
      reactors(process, world.system, world.reactor_count), world_(world),
      id_("N" + std::to_string(world.below(UINT64_MAX))),
      shards_(std::make_shared<routing::shard_environment>()),
      context_(std::make_shared<node_context>()) {
  process.run([this] { boot(); });
}

void simulated_server::boot() {
  const node_policy_ptr policy = make_policy();
  std::vector<bound_socket> not_open; // the simulated network has no sockets to open
  if (const result<void> bound = links_.bind(*policy, not_open); !bound)
    throw std::runtime_error(bound.error().context);
  context_->publish(policy);
  context_->publish(
      std::make_shared<const cluster_view>(cluster_view{policy->options->cluster.name, {}, {}}));
  open_accounts();
  for (reactor_index r = 0; r < world_.reactor_count; ++r)
    hubs_.push_back(spawn_pinned<client_hub>(reactors.drivers.at(r), context_));
  for (reactor_index r = 0; r < world_.reactor_count; ++r)
    hub(r).introduce(hubs_);
  links_.workers = std::make_unique<simulated_workers>(world_, *this);
  links_.open(reactors.drivers, context_, hubs_, *shards_);
  for (size_t account = 0; account < simulated_accounts.size(); ++account)
    for (reactor_index r = 0; r < world_.reactor_count; ++r)
      shard(r, account).seed(world_.below(UINT64_MAX));
  watch_for_failures();
  if (policy->mqtt) open_mqtt();
  if (options().jetstream) open_streams();
}

void simulated_server::open_mqtt() {
  devices = std::make_shared<mqtt::mqtt_service>(context_, reactors.drivers, troupe::has_links);
  for (reactor_index r = 0; r < world_.reactor_count; ++r)
    hub(r).serve_mqtt(mqtt::make_connection_factory(devices));
}

void simulated_server::open_streams() {
  jetstream::storage_setup setup = process.host.sizes;
  setup.disk = process.host.disk.mount();
  if (const result<void> opened = streams.open(options(), setup); !opened)
    return world_.fail(host_of_node(node) + " does not start: " + opened.error().context);
  jetstream_service::environment parts{&world_.system, &reactors.drivers, context_, hubs_, {}};
  parts.on_failure = [this](const std::string& why) {
    if (!is_up()) return;
    if (world_.on_fatal) world_.on_fatal(node, why);
    else world_.fail(host_of_node(node) + " stops: " + why);
  };
  if (devices) parts.make_tenant = devices->tenant_factory();
  streams.start(std::move(parts));
}

node_policy_ptr simulated_server::make_policy() const {
  auto policy = std::make_shared<node_policy>();
  policy->options = options_of(world_.configs[node]);
  policy->system_account = policy->options->system_account;
  policy->auth = make_config_authenticator(*policy->options, policy->system_account);
  server_info& info = policy->info;
  info.server_id = id_;
  info.server_name = info.host = host_of_node(node);
  info.port = client_port;
  info.version = config::compatible_version;
  info.go = troupe_runtime;
  info.headers = true;
  info.jetstream = policy->options->jetstream;
  info.domain = policy->options->js.domain;
  info.max_payload = policy->options->max_payload;
  if (policy->options->mqtt.port == 0) return policy;
  const auto own = std::make_shared<listener_policy>();
  const auto same_login = [&](const config::server_options&) { return policy->auth; };
  if (const auto ok = fill_listener_policy(*own, listener_kind::mqtt, *policy, same_login); !ok)
    throw std::runtime_error(ok.error().context);
  policy->mqtt = own;
  return policy;
}

void simulated_server::open_accounts() {
  for (reactor_index r = 0; r < world_.reactor_count; ++r) {
    context_->counters.push_back(std::make_shared<observe::reactor_counters>());
    shards_->exchanges.push_back(std::make_shared<routing::exchange>(reactors.drivers.at(r)));
  }
  shards_->pool = &reactors.drivers;
  shards_->counters = context_->counters;
  shards_->system_account = context_->policy()->system_account;
  shards_->has_routes = true; // as on any node with a configuration file
  context_->accounts = std::make_shared<routing::account_directory>(shards_);
  context_->accounts->apply(jetstream::with_domain_mappings(options()), shards_->system_account);
}

/// Each of these would stop a node.
void simulated_server::watch_for_failures() {
  reactors.drivers.hear_failures([this](reactor_index, const char* where, const char* what) {
    if (!process.is_dead) world_.fail(host_of_node(node) + ", " + where + ": " + what);
  });
  auto supervised = links_.actors();
  for (const routing::account_ptr& account : context_->accounts->all())
    if (account->actor())
      supervised.emplace_back(caf::actor_cast<caf::actor>(account->actor()), account->name());
  for (const auto& [actor, name] : supervised)
    actor->attach_functor([this, name = name](const caf::error& why) {
      if (is_up()) world_.fail(host_of_node(node) + ", " + name + ": " + world_.system.render(why));
    });
}

void simulated_server::enter_lame_duck() {
  links_.enter_lame_duck();
  reactors.wake();
}

void simulated_server::finish_streams() {
  process.after(0ns, [this] { streams.finish(); });
}

void simulated_server::stop() {
  if (devices) devices->stop();
  finish_streams();
  links_.close();
  reactors.wake();
}

void simulated_server::end() {
  for (const hub_handle& handle : hubs_)
    caf::anon_send_exit(handle, caf::exit_reason::user_shutdown);
  context_->accounts->end();
  reactors.wake();
}

simulated_server::~simulated_server() {
  hubs_.clear();
  reactors.drivers.stop();
  streams.close();
  context_->accounts->close();
  links_ = {};
  shards_->watchers.clear();
}

// -- while it runs --------------------------------------------------------------------------------

bool simulated_server::is_up() const { return world_.servers[node].get() == this; }

void simulated_server::accept_device(links::open_socket from) {
  const auto socket = std::make_shared<accepted_socket>();
  socket->upgraded = std::move(from.socket);
  socket->kind = listener_kind::mqtt;
  socket->ip = "device";
  socket->port = from.address.port;
  caf::anon_send(hubs_[world_.below(hubs_.size())], socket);
  reactors.wake();
}

void simulated_server::accept(simulated_end& end) {
  if (end.kind == link_port::mqtt) return accept_device(world_.socket_of(end));
  const auto socket = std::make_shared<links::open_socket>(world_.socket_of(end));
  if (end.kind == link_port::route) caf::anon_send(links_.routes->handle(), socket);
  else if (end.kind == link_port::gateway) caf::anon_send(links_.gateways->handle(), socket);
  else caf::anon_send(links_.leafs->actor(), socket);
  reactors.wake();
}

routing::shard_actor& simulated_server::shard(reactor_index r, size_t account) const {
  if (account == simulated_system_account)
    return context_->accounts->get(shards_->system_account)->shard(r);
  return context_->accounts->get(simulated_accounts.at(account))->shard(r);
}

client_hub& simulated_server::hub(reactor_index r) const {
  return actor_behind<client_hub>(hubs_[r]);
}

const cluster::topology_core& simulated_server::topology() const {
  return actor_behind<cluster::cluster_actor>(links_.routes->handle()).topology();
}

bool simulated_server::advertises(const simulated_server& other) const {
  const std::string url = host_of_node(other.node) + ':' + std::to_string(client_port);
  return std::ranges::count(context_->cluster()->clients.others, url) != 0;
}

template <class Report, class Query>
Report simulated_server::ask(const caf::actor& supervisor, Query query) {
  const caf::scoped_actor self{world_.system};
  self->send(supervisor, query);
  reactors.wake();
  world_.run_until(world_.time + 50ms);
  Report report;
  self->receive([&](const std::shared_ptr<Report>& answer) { report = *answer; },
                caf::after(0s) >> [&] { world_.fail(host_of_node(node) + " gave no report"); });
  return report;
}

observe::cluster_snapshot simulated_server::routes() {
  const auto supervisor = caf::actor_cast<caf::actor>(links_.routes->handle());
  return ask<cluster::cluster_report>(supervisor, cluster::cluster_query{}).cluster;
}

observe::gateway_snapshot simulated_server::gateways() {
  if (!links_.gateways) return {};
  const auto supervisor = caf::actor_cast<caf::actor>(links_.gateways->handle());
  return ask<gateway::gateway_report>(supervisor, gateway::gateway_query{}).gateways;
}

observe::leaf_snapshot simulated_server::leafs() {
  return ask<leaf::leaf_report>(links_.leafs->actor(), leaf::leaf_query{}).leafs;
}

} // namespace troupe::test
