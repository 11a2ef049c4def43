// Events, timers, and how requests get to the service's threads.
#include "actors/system/system_service.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/session/protocol_trace.hpp"
#include "actors/system/resolver_sync.hpp"
#include "config/feature_flags.hpp"
#include "config/version.hpp"
#include "protocol/headers.hpp"
#include "protocol/line_word.hpp"
#include "protocol/rollback.hpp"

namespace troupe {

namespace {

using namespace std::chrono_literals;

/// How often the connections of an account are told at least; looked at every `tick_every`.
constexpr nanos connections_every = 30s;
constexpr nanos tick_every = 5s;
/// Statistics: soon after the start, then less and less often, and never twice within a second.
constexpr nanos first_statsz = 250ms;
constexpr nanos statsz_every = 10s;
constexpr nanos statsz_apart = 1s;

constexpr std::string_view account_auth_error_subject = "$SYS.ACCOUNT.CLIENT.AUTH.ERR";

std::string account_subject(const std::string& account, std::string_view what) {
  return "$SYS.ACCOUNT." + account + "." + std::string(what);
}

} // namespace

system_service::system_service(system_parts parts, routing::account_ptr account)
    : parts_(std::move(parts)),
      account_(std::move(account)),
      stats_subject_("$SYS.SERVER." + parts_.server_id + ".STATSZ"),
      started_(observe::wall_now()),
      peers_(parts_.server_id, parts_.context, [this] { on_new_server(); }),
      tick_timer_(tick_fired, this),
      statsz_timer_(statsz_fired, this),
      statsz_every_(first_statsz),
      last_statsz_(-1h) {}

system_service::~system_service() = default;

void system_service::open(std::vector<hub_handle> hubs) {
  hubs_ = std::move(hubs);
  const auto id = client_id{parts_.context->next_client_id.fetch_add(1)};
  client_ = routing::spawn_internal_client(*parts_.home, "system", id);
  subscribe(*client_.direct);
  routing::run_on(client_.handle, [self = shared_from_this()](routing::internal_client&) {
    timer_wheel& timers = self->parts_.home->timers();
    timers.arm(self->tick_timer_, self->parts_.home->now() + tick_every);
    timers.arm(self->statsz_timer_, self->parts_.home->now() + first_statsz);
  });
}

/// On the thread that starts the node, for the reactor that nobody drives yet: who asks first finds it there.
void system_service::subscribe(routing::internal_client& c) {
  c.place().enter();
  const rollback leave([] { reactor::leave(); });
  const auto ask = [this](const routing::internal_message& m) { on_request(m); };
  for (const std::string& filter : system_filters(parts_.server_id)) c.subscribe(account_, filter, {}, ask);
  if (is_clustered()) peers_.open(c, account_, hubs_);
  if (!parts_.claims) return;
  subscribe_claims(c, false);
  subscribe_claims(c, true);
  if (!parts_.claims->keeps()) return;
  resolver_ = std::make_shared<resolver_sync>(parts_.claims, parts_.context, client_, account_);
  resolver_->open();
}

void system_service::add_alternate_id(const std::string& id) {
  routing::run_on(client_.handle, [self = shared_from_this(), id](routing::internal_client& c) {
    self->alternate_ids_.push_back(id);
    std::sort(self->alternate_ids_.begin(), self->alternate_ids_.end());
    const auto ask = [service = self.get()](const routing::internal_message& m) { service->on_request(m); };
    for (const std::string& filter : system_filters(id))
      if (filter.find(id) != std::string::npos) c.subscribe(self->account_, filter, {}, ask);
  });
}

/// Statistics come as often as after a start, since other servers learn of this one by them.
bool system_service::join_cluster() {
  if (clustered_.exchange(true)) return false;
  routing::run_on(client_.handle, [self = shared_from_this()](routing::internal_client& c) {
    self->peers_.open(c, self->account_, self->hubs_);
    self->statsz_every_ = first_statsz;
    c.place().timers().arm(self->statsz_timer_, c.place().now() + first_statsz);
  });
  return true;
}

/// Only a full resolver listens for lookups and packs, since askers count on each listener's
/// answer. A reload can make a cache a full resolver.
void system_service::subscribe_claims(routing::internal_client& c, bool of_full_resolver) {
  if (of_full_resolver && (!parts_.claims->is_full() || std::exchange(serves_lookups_, true))) return;
  for (const std::string& filter : claims_filters(parts_.claims->keeps())) {
    const system_call call = parse_system_subject(filter, {}).call;
    const bool pack = call == system_call::claims_pack;
    if ((pack || call == system_call::claims_lookup) == of_full_resolver)
      c.subscribe(account_, filter, pack ? claims_pack_queue : std::string_view(),
                  [this](const routing::internal_message& m) { on_request(m); });
  }
}

void system_service::end_client() {
  if (!client_.handle) return;
  routing::run_on(client_.handle, [self = shared_from_this()](routing::internal_client&) {
    self->tick_timer_.cancel();
    self->statsz_timer_.cancel();
    self->peers_.close();
    if (self->resolver_) self->resolver_->close();
  });
  caf::anon_send_exit(client_.handle, caf::exit_reason::user_shutdown);
}

void system_service::close() {
  silent_ = true;
  if (resolver_) resolver_->stop();
  lane_.stop();
}

// -- anywhere --------------------------------------------------------------------------------------

server_card system_service::card() const {
  const node_policy_ptr policy = parts_.context->policy();
  const config::server_options& options = *policy->options;
  server_card card;
  card.is.name = policy->info.server_name;
  card.is.host = policy->info.host;
  card.is.cluster = parts_.context->cluster()->name;
  card.is.tags = options.server_tags;
  card.is.domain = options.js.domain;
  card.jetstream = options.jetstream && !parts_.context->census()->hides_jetstream
                   && !parts_.is_removed_from_jetstream();
  card.id = parts_.server_id;
  card.version = std::string(config::compatible_version);
  card.metadata = options.server_metadata;
  card.feature_flags = config::merged_feature_flags(options.feature_flags);
  return card;
}

event_mark system_service::new_event() {
  std::lock_guard lock(mutex_);
  return {event_ids_.next(), observe::wall_now()};
}

void system_service::answer(const std::string& to, std::string payload, content_encoding encoding) {
  std::string headers;
  if (encoding != content_encoding::none) {
    headers = header_builder().add("Content-Encoding", encoding_name(encoding)).finish();
    payload = encode_content(encoding, payload);
  }
  routing::run_on(client_.handle, [self = shared_from_this(), to, headers = std::move(headers),
                                   payload = std::move(payload)](routing::internal_client& c) {
    self->trace_publish(to, payload);
    c.publish(*self->account_, {.subject = to, .reply = {}, .headers = headers, .body = payload});
  });
}

void system_service::publish_in_order(const std::string& to,
                                      std::function<std::string(const message_mark&)> write) {
  routing::run_on(client_.handle, [self = shared_from_this(), to,
                                   write = std::move(write)](routing::internal_client& c) {
    const std::string payload = write(self->mark());
    self->trace_publish(to, payload);
    c.publish(*self->account_, {.subject = to, .reply = {}, .headers = {}, .body = payload});
  });
}

// -- on a session's reactor ------------------------------------------------------------------------

bool system_service::wanted(std::string_view subject) const {
  return account_->shard(reactor::current()->index()).core().has_interest(subject);
}

/// As clients are traced, when trace_verbose asks for it. What may hold a token is not shown.
void system_service::trace_publish(std::string_view subject, std::string_view payload) const {
  const node_policy_ptr policy = parts_.context->policy();
  if (!policy->options->trace_verbose || !policy->traced.empty()) return;
  const std::string what = std::string(subject) + "  " + std::to_string(payload.size());
  log::trace("SYSTEM - {}", traced_op(trace_in, "PUB", what));
  if (payload.find("eyJ") != std::string_view::npos) payload = "[REDACTED]";
  const std::string shown = traced_payload(trace_in, payload, 0, policy->settings);
  if (!shown.empty()) log::trace("SYSTEM - {}", shown);
}

/// A request of somebody, without its payload, which may be an account's JWT.
void system_service::trace_request(const routing::internal_message& m) const {
  const node_policy_ptr policy = parts_.context->policy();
  if (!policy->options->trace_verbose || !policy->traced.empty()) return;
  log::trace("SYSTEM - {}", traced_op(trace_out, "MSG", m.subject + ' ' + m.reply + ' '
                                                          + std::to_string(m.payload.size())));
}

void system_service::publish_here(routing::account& to, std::string_view subject,
                                  std::string_view payload) {
  if (!is_one_word(subject)) return;
  routing::message m;
  m.subject = subject;
  m.payload = payload;
  m.producer.reactor = reactor::current()->index();
  m.origin = client_.direct; // which hears the same subjects from other servers
  trace_publish(subject, payload);
  to.shard(m.producer.reactor).publish(m, nullptr);
}

void system_service::connected(const observe::connection_snapshot& client) {
  // nats-server in other clusters switches the account to interest-only mode on this event.
  if (client.kind == "Leafnode" && !silent_ && parts_.context->policy()->options->gateway.port != 0)
    if (const std::string subject = account_subject(client.account, "LEAFNODE.CONNECT"); wanted(subject))
      publish_here(*account_, subject, leaf_connect_json(card(), mark(), client.account));
  const std::string subject = account_subject(client.account, "CONNECT");
  if (silent_ || !wanted(subject)) return;
  publish_here(*account_, subject, connect_json(card(), mark(), new_event(), with_tag(client)));
}

observe::connection_snapshot system_service::with_tag(observe::connection_snapshot client) const {
  if (const routing::account_ptr account = parts_.context->accounts->find(client.account))
    client.name_tag = account->name_tag();
  return client;
}

void system_service::disconnected(const observe::connection_snapshot& client) {
  const std::string subject = account_subject(client.account, "DISCONNECT");
  if (silent_ || !wanted(subject)) return;
  event_mark event = new_event();
  if (client.stop) event.at = *client.stop;
  publish_here(*account_, subject,
               disconnect_json(card(), mark(), event, with_tag(client), client.reason));
}

void system_service::refused(const observe::connection_snapshot& client, closed_reason reason,
                             routing::account& account, std::string_view why) {
  if (silent_) return;
  const std::string subject = "$SYS.SERVER." + parts_.server_id + ".CLIENT.AUTH.ERR";
  if (wanted(subject))
    publish_here(*account_, subject, disconnect_json(card(), mark(), new_event(), client, to_text(reason)));
  routing::shard_actor& shard = account.shard(reactor::current()->index());
  if (!shard.core().has_interest(account_auth_error_subject)) return;
  observe::connection_snapshot told = client;
  told.account = account.name();
  publish_here(account, account_auth_error_subject, disconnect_json(card(), mark(), new_event(), told, why));
}

void system_service::peer_link_invalid(const peer_verdict& verdict) {
  const std::string subject = "$SYS.SERVER." + parts_.server_id + ".OCSP.PEER.LINK.INVALID";
  if (silent_ || !wanted(subject)) return;
  publish_here(*account_, subject, peer_link_invalid_json(card(), mark(), new_event(), verdict));
}

void system_service::peer_rejected(const peer_verdict& verdict) {
  const std::string subject = "$SYS.SERVER." + parts_.server_id + ".OCSP.PEER.CONN.REJECT";
  if (silent_ || !wanted(subject)) return;
  publish_here(*account_, subject, peer_rejected_json(card(), mark(), new_event(), verdict));
}

void system_service::peer_judged_elsewhere(peer_verdict_ptr verdict) {
  routing::run_on(client_.handle,
                  [self = shared_from_this(), verdict = std::move(verdict)](routing::internal_client&) {
                    self->peer_judged(*verdict);
                  });
}

void system_service::account_changed(routing::account& account) {
  // As the NATS server: the global account's connections are nobody's bill.
  if (silent_ || account.name() == routing::global_account) return;
  bool is_first = false;
  {
    std::lock_guard lock(mutex_);
    if (!is_in_use(account)) told_.erase(account.name());
    else is_first = told_.insert_or_assign(account.name(), reactor::current()->now()).second;
  }
  if (!is_clustered()) return tell_account(account);
  // Other servers want the numbers of these messages in order: all leave by one reactor.
  routing::run_on(client_.handle, [self = shared_from_this(), account = account.shared_from_this(),
                                   is_first](routing::internal_client&) {
    if (self->silent_) return;
    if (is_first) self->peers_.ask(account->name());
    self->tell_account(*account);
  });
}

void system_service::tell_account(routing::account& account) {
  const std::string now = account_subject(account.name(), "SERVER.CONNS");
  const std::string before = "$SYS.SERVER.ACCOUNT." + account.name() + ".CONNS";
  const bool want_now = wanted(now), want_before = wanted(before);
  if (!want_now && !want_before) return;
  const event_mark event = new_event();
  const observe::account_snapshot snapshot = account.snapshot();
  if (want_before)
    publish_here(*account_, before, account_connections_json(card(), mark(), event, snapshot));
  if (want_now)
    publish_here(*account_, now, account_connections_json(card(), mark(), event, snapshot));
}

// -- the end ---------------------------------------------------------------------------------------

void system_service::announce_lame_duck() {
  routing::run_on(client_.handle, [self = shared_from_this()](routing::internal_client&) {
    self->publish_here(*self->account_, "$SYS.SERVER." + self->parts_.server_id + ".LAMEDUCK",
                       server_info_json(self->card(), self->mark()));
  });
}

void system_service::announce_shutdown(std::function<void()> done) {
  routing::run_on(client_.handle, [self = shared_from_this(),
                                   done = std::move(done)](routing::internal_client&) {
    self->publish_here(*self->account_, "$SYS.SERVER." + self->parts_.server_id + ".SHUTDOWN",
                       server_info_json(self->card(), self->mark()));
    self->silent_ = true;
    self->after_publish_.push_back(done);
    self->parts_.home->flush_later(*self);
  });
}

void system_service::at_turn_end() {
  // Batches have left: what is sent from here comes behind them.
  for (auto& done : std::exchange(after_publish_, {})) done();
}

// -- reactor 0 -------------------------------------------------------------------------------------

void system_service::on_new_server() {
  on_statsz(parts_.home->now());
  if (resolver_) resolver_->sync();
}

void system_service::tick_fired(void* self, nanos now) {
  static_cast<system_service*>(self)->on_tick(now);
}

void system_service::on_tick(nanos now) {
  if (silent_) return;
  std::vector<std::string> due;
  {
    std::lock_guard lock(mutex_);
    for (auto& [name, at] : told_)
      if (now - at >= connections_every) {
        due.push_back(name);
        at = now;
      }
  }
  peers_.sweep(now);
  if (parts_.claims) subscribe_claims(*client_.direct, true);
  for (const std::string& name : due)
    if (routing::account_ptr account = parts_.context->accounts->find(name)) tell_account(*account);
  parts_.home->timers().arm(tick_timer_, now + tick_every);
}

void system_service::statsz_fired(void* self, nanos now) {
  auto& s = *static_cast<system_service*>(self);
  s.statsz_every_ = std::min(s.statsz_every_ * 2, statsz_every);
  s.parts_.home->timers().arm(s.statsz_timer_, now + s.statsz_every_);
  s.on_statsz(now);
}

void system_service::on_statsz(nanos now) {
  // Who was told that this server leaves must not hear that it is there.
  if (silent_ || parts_.context->lame_duck.load()) return;
  if (!wanted(stats_subject_)) return;
  const nanos apart = std::min(statsz_apart, statsz_every_);
  if (now - last_statsz_ < apart) {
    parts_.home->timers().arm(statsz_timer_, last_statsz_ + apart);
    return;
  }
  last_statsz_ = now;
  do_elsewhere([this] { send_statsz(stats_subject_); });
}

observe::queue_snapshot system_service::requests() {
  const observe::lane_snapshot lane = lane_board::report(steady_now())[lane_id("system").index];
  return {"System recvQ", lane.waiting, lane.running};
}

void system_service::do_elsewhere(std::function<void()> job, const std::string& reply) {
  const auto refuse = [this, reply](int code, std::string_view why) {
    if (!reply.empty()) answer(reply, refusal_json(card(), mark(), code, why));
  };
  const auto taken = lane_.try_run({{}, std::move(job), [refuse](const error& why) { refuse(500, why.context); }});
  if (taken || lane_.stopping()) return;
  if (taken.error().code == errc::unavailable) log::error("System account: no thread for requests");
  refuse(503, "too many system requests are waiting, or there is no thread for them");
}

void system_service::on_request(const routing::internal_message& m) {
  trace_request(m);
  system_subject what = parse_system_subject(m.subject, parts_.server_id);
  for (const std::string& id : alternate_ids_)
    if (what.call == system_call::none) what = parse_system_subject(m.subject, id);
  if (what.call == system_call::none || silent_) return;
  // Only the server that has the client answers these; others hear of them over routes.
  if (m.producer.is_remote()
      && (what.call == system_call::user_info || what.call == system_call::debug_subscribers))
    return;
  if (what.call == system_call::idz) {
    if (!m.reply.empty()) answer(m.reply, server_id_json(card(), alternate_ids_));
    return;
  }
  if (m.reply.empty()) {
    // Without a reply the statistics go to where they always go, at once.
    if (what.call == system_call::statsz) last_statsz_ = parts_.home->now();
    else if (what.call != system_call::claims_update && what.call != system_call::claims_delete) return;
  }
  work w;
  w.what = what;
  w.account = from_line_word(what.account);
  w.what.account = {};
  w.reply = m.reply.empty() && what.call == system_call::statsz ? stats_subject_ : m.reply;
  w.body = std::string(m.body());
  w.requester = m.producer;
  if (auto value = find_header(m.headers(), "Accept-Encoding")) w.encoding = accepted_encoding(*value);
  if (auto value = find_header(m.headers(), "Nats-Request-Info")) w.client_info = std::string(*value);
  do_elsewhere([this, w = std::move(w)]() mutable { serve(w); }, m.reply);
}

} // namespace troupe
