
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <sodium.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <future>
#include <iterator>
#include <optional>
#include <stop_token>

#include "actors/auth/algorithm_guard.hpp"
#include "actors/auth/callout_core.hpp"
#include "actors/auth/operator_core.hpp"
#include "actors/auth/tagged_roles.hpp"
#include "actors/auth/time_zones.hpp"
#include "actors/jetstream/manager/account_share.hpp"
#include "actors/mqtt/mqtt_connection.hpp"
#include "actors/node/early_stop.hpp"
#include "actors/node/key_refresh_actor.hpp"
#include "actors/node/link_certificates.hpp"
#include "actors/node/node_inside.hpp"
#include "actors/node/signal_source.hpp"
#include "actors/node/websocket_setup.hpp"
#include "actors/node/workers_actor.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/snapshots.hpp"
#include "actors/ocsp/peer_check.hpp"
#include "actors/ocsp/staple_watch.hpp"
#include "actors/reactor/processors.hpp"
#include "actors/routing/exchange.hpp"
#include "actors/session/client_hub.hpp"
#include "config/key_algorithms.hpp"
#include "config/load.hpp"
#include "config/log_options.hpp"
#include "config/version.hpp"
#include "protocol/auth/nkey.hpp"

namespace troupe {

namespace {

using namespace std::chrono_literals;

constexpr auto listener_patience = 10s;

session_settings settings_from(const config::server_options& o) {
  session_settings s;
  s.max_control_line = static_cast<uint32_t>(o.max_control_line);
  s.max_connect_line = static_cast<uint32_t>(config::connect_line_bound(o));
  s.max_payload = o.max_payload;
  s.max_pending = o.max_pending;
  s.max_subscriptions = o.max_subscriptions;
  s.max_sub_tokens = o.max_sub_tokens;
  s.headers = !o.no_header_support;
  s.auth_required = o.authorization.required();
  s.no_fast_producer_stall = o.no_fast_producer_stall;
  s.trace = o.trace;
  if (auto levels = config::parse_log_level_override(o.log_level_override))
    for (auto [subsystem, least] : *levels)
      if (config::log_subsystems[subsystem] == "session") s.trace = least == config::log_level::trace;
  s.trace_headers_only = o.trace_headers;
  s.max_traced_msg_len = o.max_traced_msg_len;
  s.auth_timeout = o.authorization.timeout;
  s.ping_interval = o.ping_interval;
  s.ping_max = o.ping_max;
  s.write_deadline = o.write_deadline;
  s.close_on_write_timeout = o.write_timeout != config::write_timeout_policy::retry;
  return s;
}

server_info info_from(const config::server_options& o, const std::string& id) {
  server_info info;
  info.server_id = id;
  info.server_name = o.server_name.empty() ? id : o.server_name;
  info.version = config::compatible_version;
  info.proto = config::protocol_level;
  info.go = "troupe " + std::string(config::own_version);
  info.host = o.host;
  info.api_level = config::jetstream_api_level;
  info.jetstream = o.jetstream;
  info.domain = o.js.domain;
  info.headers = !o.no_header_support;
  info.max_payload = o.max_payload;
  info.tls_required = o.tls && !o.allow_non_tls;
  info.tls_available = o.tls && o.allow_non_tls;
  info.tls_verify = o.tls && o.tls->verify;
  info.auth_required =
    ((o.authorization.required() || !o.identity.issuers.empty())
     && (o.no_auth_user.empty() || o.no_auth_user_is_ours))
    || o.operators.enabled();
  return info;
}

} // namespace

result<node_policy_ptr> node::parts::make_policy(const config::server_options& options,
                                                 client_ports ports) const {
  auto policy = std::make_shared<node_policy>();
  policy->options = std::make_shared<config::server_options>(options);
  policy->peers = peers;
  if (options.tls) {
    // The files are read again at each reload: a new certificate is used from the next handshake on.
    auto tls = make_tls_context(*options.tls, tls_purpose::clients, peers);
    if (!tls) return tls.error();
    policy->tls = std::move(*tls);
  }
  policy->info = info_from(options, id);
  policy->info.xkey = keys->sealing.public_key();
  policy->info.port = ports.client;
  if (!options.client_advertise.empty()) { // instead of what the socket is bound to
    auto address = config::parse_advertise(options.client_advertise);
    if (!address)
      return error{errc::malformed, "Error setting server INFO with ClientAdvertise value of "
                                      + options.client_advertise
                                      + ", err=" + address.error().context};
    policy->info.host = address->host;
    if (address->port > 0) policy->info.port = static_cast<uint16_t>(address->port);
  }
  policy->settings = settings_from(options);
  if (auto traced = config::trace_filter::parse(options.trace_connections))
    policy->traced = *traced;
  policy->max_connections = options.max_connections;
  policy->system_account = config::system_account_of(options);
  const auto tokens = issuers->prepare(options.identity);
  if (!tokens) return tokens.error();
  policy->auth = make_authenticator(options, *policy, *tokens);
  policy->settings.auth_required = policy->auth->required();
  policy->settings.operator_mode = operators != nullptr;
  policy->settings.has_no_auth_user = operators ? !options.operators.default_sentinel.empty()
                                                : policy->auth->admits_silent();
  if (options.authorization.callout)
    for (const std::string& text : callout_complaints(options, policy->system_account))
      log::error("{}", text);
  if (auto ok = add_listener_policies(*policy, ports, *tokens); !ok) return ok.error();
  if (options.tls && options.https_port != 0) {
    // As in the NATS server: browsers show no certificate, unless clients' are checked by OCSP somewhere.
    const auto purpose = policy->judges_peers() ? tls_purpose::clients : tls_purpose::monitoring;
    config::tls_options pages = *options.tls;
    pages.pinned_certs.clear();  // those are of clients
    auto tls = make_tls_context(pages, purpose, peers);
    if (!tls) return tls.error();
    policy->monitor_tls = std::move(*tls);
  }
  if (options.leafnodes.tls && options.leafnodes.port != 0) {
    auto tls = make_tls_context(*options.leafnodes.tls, tls_purpose::clients, peers);
    if (!tls) return tls.error();
    policy->leaf_tls = std::move(*tls);
  }
  if (auto ok = add_link_certificates(*policy, stops.get_token()); !ok) return ok.error();
  auto staples = staple_watch::prepare(options, stapled_contexts(*policy), stops.get_token());
  if (stops.stop_requested()) return error{errc::unavailable, "the server is stopping"};
  if (!staples) return staples.error();
  policy->staples = std::move(*staples);
  return node_policy_ptr(std::move(policy));
}

result<void> node::parts::add_listener_policies(node_policy& policy, client_ports ports,
                                                const issuer_environment& tokens) const {
  const authenticator_of own_login = [&](const config::server_options& own) {
    return make_authenticator(own, policy, tokens);
  };
  auto websocket = make_websocket_policy(*policy.options, policy, ports.websocket, own_login);
  if (!websocket) return websocket.error();
  policy.websocket = std::move(*websocket);
  if (policy.options->mqtt.port == 0) return {};
  auto own = std::make_shared<listener_policy>();
  policy.mqtt = own;
  return fill_listener_policy(*own, listener_kind::mqtt, policy, own_login);
}

std::shared_ptr<const authenticator> node::parts::make_authenticator(
  const config::server_options& options, const node_policy& policy,
  const issuer_environment& tokens) const {
  auto usual = with_tagged_roles(usual_authenticator(options, policy), options);
  usual = guard_algorithms(std::move(usual), options);
  usual = make_issuer_authenticator(std::move(usual), options, tokens);
  return custom ? custom(options, std::move(usual)) : usual;
}

std::shared_ptr<const authenticator> node::parts::usual_authenticator(
  const config::server_options& options, const node_policy& policy) const {
  callout_environment asking;
  asking.keys = keys;
  asking.server = {.name = policy.info.server_name,
                   .host = policy.info.host,
                   .id = id,
                   .version = policy.info.version,
                   .cluster = options.cluster.name,
                   .tags = options.server_tags,
                   .xkey = {},
                   .public_key = {}};
  asking.timeout = options.authorization.timeout;
  asking.now_s = observe::wall_seconds;
  asking.algorithms = options.allowed_algorithms;
  asking.ml_dsa = config::preferred_ml_dsa(options);
  if (operators) {
    asking.zones = operators->environment().zones;
    return make_operator_authenticator(
      operators, std::make_shared<const callout_environment>(std::move(asking)));
  }
  auto own = make_config_authenticator(options, policy.system_account);
  if (!options.authorization.callout) return own;
  asking.zones = offset_in_zone;
  return make_callout_authenticator(std::move(own), options, policy.system_account,
                                    std::move(asking));
}

result<void> node::parts::make_keys() {
  const auto identity = key_signer::generate(nkey_role::server, config::server_key_algorithm(options));
  if (!identity) return identity.error();
  id = identity->id();
  keys = std::make_shared<const node_keys>(*identity, curve_key::generate(), [this](const std::string& alternate) {
    if (system_account) system_account->add_alternate_id(alternate);
  });
  return {};
}

result<void> node::parts::build_context(const std::function<void()>& before_streams) {
  const early_stop asked(stops);  // others may be waited for
  node_context& c = *context;
  if (options.operators.enabled()) {
    auto made = make_operator_accounts(options, context, renewals, [js = jetstream](const std::string& name) {
      js->account_changed(name);
    });
    if (!made) return made.error();
    operators = std::move(made->accounts);
    activations = std::move(made->activations);
    claims = std::move(made->claims);
  }
  auto policy = make_policy(options, {port, websocket_port});
  if (!policy) return policy.error();
  c.publish(*policy);
  issuers->commit(options.identity);
  auto view = std::make_shared<cluster_view>();
  view->name = options.cluster.name;
  c.publish(cluster_view_ptr(std::move(view)));
  c.closed_kept = static_cast<uint64_t>(std::max<int64_t>(options.max_closed_clients, 0));
  for (unsigned i = 0; i < reactor_count; ++i)
    c.counters.push_back(std::make_shared<observe::reactor_counters>());
  shards->pool = drivers.get();
  shards->counters = c.counters;
  for (unsigned i = 0; i < reactor_count; ++i)
    shards->exchanges.push_back(
      std::make_shared<routing::exchange>(drivers->at(static_cast<reactor_index>(i))));
  shards->system_account = c.policy()->system_account;
  shards->use_cache = !options.disable_sublist_cache;
  // A reload of the file may bring the first remote of a leaf node.
  shards->has_routes = has_links(options) || !options.config_file.empty();
  shards->on_spawned = [this](const caf::actor& account, const std::string& name) {
    // The first ones come before the root, which finds them in its parts.
    if (root) caf::anon_send(root, account_started{account, name});
    jetstream->fetch_claims(name);
  };
  shards->on_ending = [this](const caf::actor& account) {
    // As urgent as the word of its end, so that it comes first.
    if (root) caf::anon_send<caf::message_priority::high>(root, account_ending{account});
  };
  c.accounts = std::make_shared<routing::account_directory>(shards);
  c.accounts->apply(jetstream::with_domain_mappings(options), c.policy()->system_account);
  if (auto ok = links.bind(*c.policy(), not_open); !ok) return ok;
  if (before_streams) before_streams();
  if (auto ok = jetstream->open(options); !ok) return ok;
  return resolve_system_account();
}

std::shared_ptr<const reload_parts> node::parts::make_reload_parts() {
  auto out = std::make_shared<reload_parts>();
  out->hooks = hooks;
  out->record = reloads;
  out->context = context;
  out->hubs = hubs;
  out->make_policy = [this](const config::server_options& o, client_ports ports) {
    result<node_policy_ptr> policy = make_policy(o, ports);
    if (policy)
      if (auto usable = links.leafs->check(**policy); !usable) policy = usable.error();
    return policy;
  };
  out->published = [this](const node_policy& policy) {
    issuers->commit(policy.options->identity);
    watch_certificates(policy);
    if (has_links(*policy.options)) join_other_servers(policy);
    if (!links.routes) rename_lone_cluster(policy.options->cluster.name);
    links.reload(policy);
  };
  out->prepare_jetstream = [this](const config::server_options& o) { return jetstream->prepare(o); };
  out->raise_jetstream = [this] { return jetstream->raise_store(); };
  out->prepare_operators = [this](const config::server_options& o) {
    if (!operators) return result<std::function<void()>>([] {});
    return prepare_operator_reload(*context->policy()->options, o,
                                   {.accounts = operators, .activations = nullptr, .claims = claims});
  };
  out->await_links = [this] { links.await_reload(); };
  out->give_up = [this] { stops.request_stop(); };
  out->ports = [this] {
    return bound_ports{port, websocket_port, links.routes ? links.routes->port() : uint16_t{},
                       links.gateways ? links.gateways->port() : uint16_t{}, links.leafs->port(), mqtt_port};
  };
  out->move_listener = [this](bound_socket socket) {
    port_of(socket.kind) = socket.port;
    caf::scoped_actor self{*system};
    self->request(root, listener_patience, listener_moved{std::move(socket)})
      .receive([] {}, [](const caf::error&) { log::warn("The listener before may still be open"); });
  };
  return out;
}

/// The certificates of the policy that is in force now are watched, those of the one before no more;
/// and what is known of clients' is kept as it says.
void node::parts::watch_certificates(const node_policy& policy) {
  if (policy.judges_peers() || judges_leaf_peers(policy.options->leafnodes)) peers->obey(policy.options->ocsp_cache);
  if (staples) staples->stop();
  staples = policy.staples;
  if (staples) staples->start([root = root] { caf::anon_send(root, signal_event{SIGINT}); });
}

/// A node that started alone shares latencies and connection counts from its first link on.
void node::parts::join_other_servers(const node_policy& policy) {
  if (!system_account || !system_account->join_cluster()) return;
  const routing::account_ptr account = context->accounts->find(policy.system_account);
  for (unsigned i = 0; i < reactor_count; ++i) {
    const auto r = static_cast<reactor_index>(i);
    const auto errand = routing::spawn_internal_client(drivers->at(r), "latency", client_id{}).handle;
    routing::run_on(errand, [accounts = context->accounts, account, r](routing::internal_client& self) {
      accounts->exchange_of(r)->join_cluster(account);
      caf::anon_send_exit(&self, caf::exit_reason::user_shutdown);
    });
  }
}

/// A leaf node may name a cluster without having routes. With routes their actor publishes the name.
void node::parts::rename_lone_cluster(const std::string& name) {
  if (name.empty() || name == context->cluster()->name) return;
  const cluster_view_ptr view = std::make_shared<const cluster_view>(cluster_view{name, {}, {}});
  context->publish(view);
  for (const hub_handle& hub : hubs) caf::anon_send(hub, view);
  links.leafs->cluster_changed(name, {});
}

/// Without its system account a node of operator mode could not be told of other accounts.
result<void> node::parts::resolve_system_account() {
  if (!operators || options.system_account.empty()) return {};
  const auto account = operators->fetch(options.system_account);
  if (account) return {};
  if (operators->may_wait()) return {};  // the first of its users to come asks again
  return error{account.error().code,
               "error resolving system account: " + account.error().context};
}

/// Traces tell which server they come from; without a system account there are none, as in Go.
void node::parts::serve_traces() {
  if (!system_account) return;
  for (unsigned i = 0; i < reactor_count; ++i)
    context->accounts->exchange_of(static_cast<reactor_index>(i))
      ->describe_server_by([service = std::weak_ptr(system_account)] {
        const auto there = service.lock();
        return there ? there->introduction() : std::string();
      });
}

void node::parts::make_system_account(node& owner) {
  const std::string name = context->policy()->system_account;
  if (name.empty()) return;
  system_parts p;
  p.system = system.get();
  p.home = &drivers->at(0);
  p.context = context;
  p.server_id = id;
  p.reactors = reactor_count;
  p.hooks = std::move(system_account_hooks);
  p.reload = [&owner] { return owner.reload(); };
  p.has_links = has_links(options);
  p.routes = [&owner] { return owner.cluster(observe::routed_interest::nothing); };
  p.gateways = [&owner] { return owner.gateways(observe::routed_interest::nothing); };
  p.kick_leaf = [this](uint64_t cid) { return links.leafs->kick(*system, cid); };
  // Its shards are there before anybody stops the node: later ones would not be among those it ends.
  const routing::account_ptr account = context->accounts->get(name, true);
  account->shard(0);
  p.claims = claims;
  p.jetstream = [&owner] { return owner.streams({}); };
  p.is_removed_from_jetstream = [&owner] { return owner.is_removed_from_jetstream(); };
  system_account = std::make_shared<system_service>(std::move(p), account);
  context->events = system_account;
}

void node::parts::spawn_hubs() {
  for (unsigned i = 0; i < reactor_count; ++i)
    hubs.push_back(
      spawn_pinned<client_hub>(drivers->at(static_cast<reactor_index>(i)), context));
  for (unsigned i = 0; i < reactor_count; ++i)
    context->accounts->exchange_of(static_cast<reactor_index>(i))
      ->on_measured([hubs = hubs](routing::measured_answer_ptr what) {
        const hub_handle& hub = hubs[what->responder.reactor % hubs.size()];
        caf::anon_send(hub, std::move(what));
      });
  // The drivers do not run yet, so this thread may still touch the actors.
  mqtt = std::make_shared<mqtt::mqtt_service>(context, *drivers, has_links);
  for (auto& handle : hubs) {
    auto* const hub = static_cast<client_hub*>(caf::actor_cast<caf::abstract_actor*>(handle));
    hub->introduce(hubs);
    hub->serve_mqtt(mqtt::make_connection_factory(mqtt));
  }
}

listener_handle node::parts::adopt_listener(bound_socket socket) {
  return spawn_pinned<listener_actor>(drivers->at(0), std::move(socket), hubs);
}

result<listener_handle> node::parts::spawn_listener() {
  auto bound = listen_on(context->policy()->options->host, port);
  if (!bound) return bound.error();
  return adopt_listener(std::move(*bound));
}

result<void> node::parts::bind_further_listeners() {
  for (const listener_kind kind : further_listener_kinds) {
    if (configured_port(options, kind) == 0) continue;
    auto bound = listen_for(kind, options, configured_port(options, kind), listening::later);
    if (!bound) return bound.error();
    port_of(kind) = bound->port;
    not_open.push_back(*bound);
    further_sockets.push_back(std::move(*bound));
  }
  return {};
}

void node::parts::add_further_listeners(node_parts& parts) {
  for (bound_socket& socket : std::exchange(further_sockets, {})) {
    further_listener one;
    one.what = names_of(socket.kind).in_log;
    one.kind = socket.kind;
    one.handle = adopt_listener(std::move(socket));
    one.spawn = [this, kind = one.kind]() -> result<listener_handle> {
      auto bound = listen_for(kind, *context->policy()->options, port_of(kind));
      if (!bound) return bound.error();
      return adopt_listener(std::move(*bound));
    };
    parts.more_listeners.push_back(std::move(one));
  }
}

std::vector<node_service> node::parts::services() {
  reactor* const home = &drivers->at(0);
  return {
    {"workers", "The supervisor of lanes", [this](const node_handle&) { return system->spawn<workers_actor>(); }},
    {"issuers", "The refresh of issuers' keys",
     [this, home](const node_handle&) { return spawn_pinned<key_refresh_actor>(*home, issuers.get()); }},
    {"signals", "The receiver of signals",
     [home](const node_handle& to) { return spawn_pinned<signal_source>(*home, to); }}};
}

node::node(config::server_options options, reload_hooks hooks) : p_(std::make_unique<parts>()) {
  p_->options = std::move(options);
  p_->hooks = std::move(hooks);
  const auto cores = static_cast<unsigned>(processors_worth_using());
  // Links take two places behind the reactors, and a reload can bring the first link.
  p_->reactor_count = std::min(p_->options.reactors ? p_->options.reactors : cores, max_reactors - 2);
}

node::~node() { finish(); }

result<void> node::start(const std::function<void()>& before_clients,
                         const std::function<void()>& before_streams) {
  if (sodium_init() < 0) return error{errc::unavailable, "libsodium cannot be initialised"};
  if (auto ok = p_->make_keys(); !ok) return ok;
  p_->drivers = std::make_unique<driver_pool>(p_->reactor_count);
  p_->system = std::make_unique<caf::actor_system>(p_->caf_config);
  p_->drivers->attach(*p_->system);
  // As in the Go server, the ports of other kinds come before that of clients.
  if (auto ok = p_->bind_further_listeners(); !ok) return ok.error();
  auto bound = listen_on(p_->options.host, p_->options.port, listening::later);
  if (!bound) return bound.error();
  p_->port = bound->port;
  if (auto ok = p_->build_context(before_streams); !ok) {
    ::close(bound->fd);
    return ok.error();
  }
  p_->not_open.push_back(*bound);
  p_->context->accounts->get(routing::global_account)->shard(0);
  p_->make_system_account(*this);
  p_->spawn_hubs();
  if (p_->system_account) p_->system_account->open(p_->hubs);
  p_->serve_traces();
  p_->renewals->open(p_->hubs, p_->context);
  p_->jetstream->start({p_->system.get(), p_->drivers.get(), p_->context, p_->hubs, p_->operators,
                        [p = p_.get()](std::string why) { caf::anon_send(p->root, replication_failed{std::move(why)}); },
                        p_->mqtt->tenant_factory(), [p = p_.get()] { caf::anon_send(p->root, raise_store{}); }});
  p_->links.open(*p_->drivers, p_->context, p_->hubs, *p_->shards);

  node_parts parts;
  parts.context = p_->context;
  for (const routing::account_ptr& account : p_->context->accounts->all())
    if (const auto actor = caf::actor_cast<caf::actor>(account->actor()))
      parts.accounts.push_back({actor, account->name()});
  parts.hubs = p_->hubs;
  parts.spawn_listener = [p = p_.get()] { return p->spawn_listener(); };
  parts.adopt_listener = [p = p_.get()](bound_socket s) { return p->adopt_listener(std::move(s)); };
  parts.listener = p_->adopt_listener(std::move(*bound));
  p_->add_further_listeners(parts);
  parts.reload = p_->make_reload_parts();
  parts.system_account = p_->system_account;
  parts.links = p_->links.actors();
  parts.on_lame_duck = [p = p_.get()] { p->links.enter_lame_duck(); };
  p_->console.open(p_->drivers->at(0));
  parts.end_console = [p = p_.get()] { p->console.end_client(); };
  parts.jetstream = p_->jetstream;
  parts.mqtt = p_->mqtt;
  parts.on_stopped = [p = p_.get()](int code) { p->stopped.set_value(code); };
  parts.services = p_->services();
  p_->root = p_->system->spawn<node_actor>(std::move(parts));
  p_->drivers->hear_failures([root = p_->root](reactor_index r, const char* where, const char* what) {
    caf::anon_send(root, reactor_failed{r, std::string(where) + ": " + what});
  });
  if (before_clients) before_clients();
  auto open = open_ports(p_->not_open);
  if (open) p_->links.announce(p_->options);
  p_->drivers->start();
  p_->watch_certificates(*p_->context->policy());
  p_->started = true;
  return open;
}

void node::serve_system_account(system_hooks hooks) {
  p_->system_account_hooks = std::move(hooks);
}

void node::authenticate_by(custom_authentication custom) { p_->custom = std::move(custom); }

bool node::told_to_stop() const { return p_->stops.stop_requested(); }

int node::wait() { return p_->stopped.get_future().get(); }

void node::finish() {
  if (!p_->started) return;
  p_->renewals->close();
  if (p_->activations) p_->activations->stop();
  if (p_->operators) p_->operators->stop();
  if (p_->system_account) p_->system_account->close();
  p_->console.close();
  p_->links.close();
  p_->hubs.clear();
  p_->issuers->stop(); // a waiting login holds its connection
  p_->system->await_all_actors_done();
  p_->jetstream->close();
  if (p_->staples) p_->staples->stop();
  p_->peers->stop();
  p_->drivers->stop();
  p_->context->accounts->close();  // until here, so that who ends late still finds the shards
  p_->drivers->hear_failures(nullptr);
  p_->root = nullptr;
  p_->context->events = nullptr;
  p_->system_account = nullptr;
  p_->links = {};
  p_->mqtt = nullptr;
  p_->shards->watchers.clear();
  p_->system.reset();
  p_->drivers.reset();
  p_->started = false;
}

void node::signal(int number) { caf::anon_send(p_->root, signal_event{number}); }

result<void> node::reload() {
  caf::scoped_actor self{*p_->system};
  result<void> outcome{};
  self->request(p_->root, caf::infinite, reload_request{})
    .receive(
      [&](const reload_answer& why) {
        if (!why.empty()) outcome = error{errc::malformed, why};
      },
      [&](const caf::error& e) { outcome = error{errc::unavailable, p_->system->render(e)}; });
  return outcome;
}

std::shared_ptr<const config::server_options> node::options() const {
  return p_->context->policy()->options;
}
const node_context& node::context() const { return *p_->context; }
const std::string& node::server_id() const { return p_->id; }
uint16_t node::client_port() const { return p_->port; }
uint16_t node::websocket_port() const { return p_->websocket_port; }
uint16_t node::mqtt_port() const { return p_->mqtt_port; }
uint16_t node::cluster_port() const { return p_->links.routes ? p_->links.routes->port() : 0; }
unsigned node::reactors() const { return p_->reactor_count; }
const reload_record& node::reloads() const { return *p_->reloads; }
uint64_t node::unpinned_logins() const { return p_->operators ? p_->operators->unpinned() : 0; }

issuer_endpoints node::endpoints_of(const std::string& issuer) const {
  return p_->issuers->endpoints_of(issuer);
}

unsigned node::active_drivers() const { return p_->drivers ? p_->drivers->active_drivers() : 0; }

} // namespace troupe
