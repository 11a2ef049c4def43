#include "actors/session/client_report.hpp"

#include <algorithm>
#include <optional>

#include "actors/auth/request_guard.hpp"
#include "actors/auth/role_rights.hpp"
#include "actors/observe/audit.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/tls_session.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/session/api_access.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/hub_client.hpp"
#include "actors/session/websocket_stage.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/client/redact.hpp"
#include "protocol/host_port.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/time_text.hpp"

namespace troupe {

namespace {

constexpr size_t longest_logged_id = 128; // of MQTT, in each line about its client

/// The identity of a session in the words of the lines that tell what was refused to it.
std::string named(const std::string& identity) {
  if (identity.empty()) return "User \"N/A\"";
  if (identity == "token") return "Token \"[REDACTED]\"";
  const size_t colon = identity.find(':');
  const std::string kind = identity.substr(0, colon);
  const char* words = kind == "nkey" ? "Nkey " : kind == "jwt" ? "JWT User " : "User ";
  return words + go_quote(redact_jwts(identity.substr(colon + 1)));
}

/// Its name, with what its token calls it where that is another.
std::string account_label(const routing::account& account) {
  const std::string tag = account.name_tag();
  return tag.empty() || tag == account.name() ? account.name() : account.name() + "/" + tag;
}

std::optional<observe::incident_kind> incident_of(closed_reason reason) {
  switch (reason) {
  case closed_reason::authentication_timeout:
  case closed_reason::authentication_failure:
  case closed_reason::missing_account:
  case closed_reason::credentials_revoked:
  case closed_reason::proxy_not_trusted:
  case closed_reason::proxy_required:
    return observe::incident_kind::login_failed;
  case closed_reason::tls_handshake_failure:
    return observe::incident_kind::tls_failed;
  case closed_reason::slow_consumer_pending_bytes:
  case closed_reason::slow_consumer_write_deadline:
    return observe::incident_kind::slow_consumer;
  case closed_reason::max_account_connections_exceeded:
  case closed_reason::max_connections_exceeded:
    return observe::incident_kind::connection_limit;
  default:
    return std::nullopt;
  }
}

} // namespace

client_report::client_report(hub_client& client, const accepted_socket& socket, client_id id)
    : id_(id), client_(client), start_time_(observe::wall_now()), ip_(socket.ip),
      port_(socket.port), is_named_by_proxy_(socket.is_named_by_proxy) {}

client_report::client_profile& client_report::profile() {
  if (!profile_) profile_ = std::make_unique<client_profile>();
  return *profile_;
}

void client_report::number(client_id id) {
  id_ = id;
  start_time_ = observe::wall_now();
}

std::string client_report::address() const { return join_host_port(ip_, port_); }

void client_report::name_by_proxy(const std::string& ip, uint16_t port) {
  ip_ = ip;
  port_ = port;
  is_named_by_proxy_ = true;
}

void client_report::copy_address_to(accepted_socket& socket) const {
  socket.ip = ip_;
  socket.port = port_;
  socket.is_named_by_proxy = is_named_by_proxy_;
}

void client_report::note_names(const connect_options& who) {
  client_profile& p = profile();
  p.name = who.name;
  p.lang = who.lang;
  p.version = who.version;
}

void client_report::add_names(connect_options& to) const {
  if (!profile_) return;
  to.name = profile_->name;
  to.lang = profile_->lang;
  to.version = profile_->version;
}

void client_report::note_login(const connect_options& who) {
  note_names(who);
  profile_->identity = redact_jwts(identity(who));
}

void client_report::note_refusal(const connect_options& who) {
  note_names(who);
  profile_->is_refused = profile_->identity.empty();
}

void client_report::note_failure(const std::string& why) {
  profile().failure = std::make_unique<std::string>(why);
}

/// The log names the user of the CONNECT, unless the configuration chose one: by a certificate, or
/// for a client that names nobody. A later CONNECT that names nobody changes nothing.
std::string client_report::identity(const connect_options& who) const {
  const client_profile& p = *profile_;
  const user_rules_ptr& rules = client_.access.rules();
  const bool by_token = rules && !rules->jwt.empty();
  if (rules && (rules->by_callout || rules->token)) return "user:" + nkey_id(p.user);
  if (!who.nkey.empty()) return "nkey:" + nkey_id(who.nkey);
  if (!who.user.empty()) return "user:" + (by_token ? who.user : p.user);
  if (by_token) return "jwt:" + p.user;
  if (!who.auth_token.empty()) return "token";
  if (!p.identity.empty() || !rules || p.user.empty()) return p.identity;
  return (rules->nkey.empty() ? "user:" : "nkey:") + nkey_id(p.user);
}

// -- traffic

void client_report::count_input(uint64_t msgs, uint64_t bytes) {
  client_.hub().counters().client_msgs_in(msgs, bytes);
  client_.protocol().actor().count_messages(msgs, client_.home().now());
  observe::account_traffic& traffic = client_.access.shard().traffic();
  traffic.in_msgs.add(msgs);
  traffic.in_bytes.add(bytes);
}

bool client_report::count_output() {
  if (out_msgs_ == counted_out_msgs_) return false;
  const uint64_t msgs = out_msgs_ - std::exchange(counted_out_msgs_, out_msgs_);
  const uint64_t bytes = out_bytes_ - std::exchange(counted_out_bytes_, out_bytes_);
  client_.hub().counters().client_msgs_out(msgs, bytes);
  client_.protocol().actor().count_messages(msgs, client_.home().now());
  observe::account_traffic& traffic = client_.access.shard().traffic();
  traffic.out_msgs.add(msgs);
  traffic.out_bytes.add(bytes);
  return true;
}

// -- the log

std::string client_report::label() const {
  std::string text = address();
  if (const websocket_stage* ws = client_.websocket(); ws && !ws->facts().forwarded_for.empty())
    text = bracketed(ws->facts().forwarded_for) + "/" + text;
  text += std::format(" - {}:{}", names_of(client_.kind()).id_label, value(id_));
  if (const std::string_view mqtt_id = client_.protocol().mqtt_id(); !mqtt_id.empty())
    text += " - " + go_quote(mqtt_id.substr(0, longest_logged_id));
  if (!profile_ || profile_->is_refused) return text;
  std::string client;
  if (!profile_->version.empty()) client = "v" + profile_->version;
  for (const std::string* part : {&profile_->lang, &profile_->name}) {
    if (part->empty()) continue;
    if (!client.empty()) client += ':';
    client += *part;
  }
  if (!client.empty()) text += " - " + go_quote(client);
  if (!profile_->identity.empty())
    text += " - " + go_quote(account_label(client_.access.account()) + "/" + profile_->identity);
  return text;
}

log::field_scope client_report::log_fields(std::string_view reason,
                                           std::string_view subject) const {
  log::fields f{.connection = value(id_), .ip = ip_, .subject = subject, .reason = reason};
  if (profile_) {
    f.name = profile_->name;
    f.user = profile_->user;
  }
  if (client_.access.rules()) f.account = client_.access.account().name();
  return log::field_scope(f);
}

void client_report::log_error(std::string_view text) const {
  const bool has_failed = profile_ && profile_->failure;
  const auto fields = log_fields(has_failed ? std::string_view(*profile_->failure) : text);
  log::error("{} - {}", label(), text);
}

void client_report::log_violation(std::string_view subject, std::string_view text,
                                  std::string_view why, std::string_view body) const {
  const std::string_view kind = text.substr(0, text.find(" - "));
  if (observe::is_auditing()) {
    const bool subscribes = kind.starts_with("Subscription");
    const observe::audit_result result{
        .refusal = std::string(why.empty() ? kind : why),
        .details = subscribes ? std::string() : observe::request_details(subject, body)};
    observe::audit(
        result.added_to(audit_head(subscribes ? "subscribe" : "publish", subject).event()));
  }
  const auto fields = log_fields(kind, subject);
  log::error("{} - {}{}{}", label(), text, why.empty() ? "" : ": ", why);
}

std::unique_ptr<observe::audit_scope> client_report::begin_audit(std::string_view subject,
                                                                 std::string_view body,
                                                                 std::string_view scope) const {
  if (!observe::is_auditing()) return nullptr;
  if (const std::string_view action = audited_action(client_.access.shard(), subject);
      !action.empty())
    return std::make_unique<observe::audit_scope>(id_, audit_head(action, subject),
                                                  observe::audit_rule::change, body);
  if (scope.empty()) return nullptr;
  const auto head = [this, &subject] { return audit_head("publish", subject); };
  const auto use = observe::parse_consumer_use(subject);
  if (!use)
    return std::make_unique<observe::audit_scope>(id_, head(), observe::audit_rule::read, body);
  if (auto* const auditor = dynamic_cast<observe::use_auditor*>(client_.access.shard().service()))
    auditor->audit_use({id_, client_.access.account().name(), subject, scope, *use, head});
  return nullptr;
}

void client_report::audit_login(std::string_view refusal) const {
  observe::audit(observe::audit_result{.refusal = std::string(refusal)}.added_to(
      audit_head("login", {}).event()));
}

observe::audit_head client_report::audit_head(std::string_view action,
                                              std::string_view subject) const {
  const std::string_view call = action_of(parse_api_subject(subject).call);
  const user_rules_ptr& rules = client_.access.rules();
  observe::audit_head head;
  if (rules && !rules->identity.empty()) head.identity = rules->identity;
  else if (profile_) head.identity = profile_->identity;
  if (rules) head.name = rules->name;
  else if (profile_) head.name = profile_->user;
  head.address = address();
  if (rules || action != "login") head.account = client_.access.account().name();
  head.action = action == "publish" && !call.empty() ? call : action;
  head.object = subject;
  return head;
}

void client_report::log_debug(std::string_view text) const {
  if (!log::debug_enabled()) return;
  const auto fields = log_fields();
  log::debug("{} - {}", label(), text);
}

void client_report::log_refused(const connect_options& who) const {
  if (!who.nkey.empty()) log_login_failure("nkey:" + nkey_id(who.nkey));
  else if (!who.user.empty()) log_login_failure("user:" + who.user);
  else if (!who.jwt.empty())
    log_login_failure(profile_ && !profile_->user.empty() ? "jwt:" + profile_->user : "");
  else log_login_failure(who.auth_token.empty() ? "" : "token");
}

void client_report::log_ended_login() const {
  log_login_failure(profile_ ? profile_->identity : "");
}

void client_report::log_login_failure(const std::string& identity) const {
  log_error("authentication error" + (identity.empty() ? "" : " - " + named(identity)));
}

void client_report::log_withdrawn(std::string_view subject, std::string_view queue,
                                  std::string_view sid) const {
  const std::string group = queue.empty() ? "" : " using queue " + go_quote(queue);
  const auto fields = log_fields("not authorized", subject);
  log::info("Removed sub {}{} (sid {}) for {} - not authorized", go_quote(subject), group,
            go_quote(sid), named(profile_ ? profile_->identity : ""));
}

bool client_report::is_traced() const {
  const node_policy& policy = client_.hub().policy();
  if (policy.traced.empty()) return policy.settings.trace;
  config::traced_identity mine{.cid = value(id_), .ip = ip_};
  if (profile_ && client_.protocol().connect_received()) {
    mine.account = client_.access.account().name();
    mine.user = profile_->user;
    mine.name = speaks_mqtt(client_.kind()) ? client_.protocol().mqtt_id() : profile_->name;
  }
  return policy.traced.matches(mine);
}

void client_report::trace(std::string_view line) const {
  const auto fields = log_fields();
  log::traced("{} - {}", label(), line);
}

// -- monitoring

void client_report::describe_load(observe::actor_facts& facts) const {
  facts.kind = "connection";
  facts.is_provisional = !client_.protocol().connect_received() || client_.login.waits();
  facts.name = client_.is_opening() ? address() : label(); // a worker may have its stages
  facts.account = client_.access.account().name();
  facts.queued_bytes = static_cast<uint64_t>(client_.pacing.backlog());
}

observe::connection_snapshot client_report::snapshot(bool with_subs) const {
  const session_figures figures = client_.protocol().figures();
  observe::connection_snapshot s;
  s.cid = value(id_);
  s.type = names_of(client_.kind()).in_monitoring;
  s.mqtt_client = client_.protocol().mqtt_id();
  s.ip = ip_;
  // Behind a proxy all clients have its address. The log shows both. Any client can write
  // X-Forwarded-For, so a PROXY header counts more.
  const websocket_stage* ws = is_named_by_proxy_ ? nullptr : client_.websocket();
  if (ws && !ws->facts().forwarded_for.empty()) s.ip = ws->facts().forwarded_for;
  s.port = port_;
  s.start = start_time_;
  s.last_activity = observe::wall_now() - (steady_now() - figures.last_activity);
  s.last_activity = std::max(s.last_activity, s.start);
  s.rtt = figures.rtt;
  s.pending_bytes = client_.pacing.backlog();
  s.in_msgs = static_cast<int64_t>(figures.in_msgs);
  s.in_bytes = static_cast<int64_t>(figures.in_bytes);
  s.out_msgs = static_cast<int64_t>(out_msgs_);
  s.out_bytes = static_cast<int64_t>(out_bytes_);
  s.stalls = static_cast<int64_t>(client_.pacing.stalls());
  s.subscriptions = static_cast<uint32_t>(client_.protocol().subscriptions().size());
  s.account = client_.access.account().name();
  s.reactor = client_.home().index();
  s.proxy_key = client_.login.proxy_key();
  if (profile_) {
    s.name = profile_->name;
    s.lang = profile_->lang;
    s.version = profile_->version;
    s.authorized_user = profile_->user;
  }
  if (const user_rules_ptr& rules = client_.access.rules()) {
    // A user with a key has an issuer, if only the account; passwords have none.
    s.issuer_key =
        rules->issuer_key.empty() && !rules->nkey.empty() ? s.account : rules->issuer_key;
    s.jwt = proven_jwt(rules);
    s.tags = rules->tags;
    if (rules->roles) s.roles = rules->roles->names;
  }
  if (const tls_session* tls = client_.io.socket().tls()) {
    s.tls_version = tls->version;
    s.tls_cipher_suite = tls->cipher_suite;
    s.tls_first = is_tls_first_;
    for (const peer_certificate& cert : tls->peers)
      s.tls_peer_certs.push_back({cert.subject, cert.spki_sha256, cert.cert_sha256});
  }
  if (with_subs) list_subscriptions(s.subs, 0, SIZE_MAX);
  return s;
}

uint64_t client_report::list_subscriptions(std::vector<observe::sub_snapshot>& to, uint64_t place,
                                           size_t slots) const {
  const routing::shard_core& core = client_.access.shard().core();
  const auto add = [&](const routing::subscription& sub) {
    observe::sub_snapshot one;
    core.subject_of(sub, one.subject);
    one.queue = std::string(core.queue_of(sub));
    one.sid = std::string(sub.sid());
    one.msgs = static_cast<int64_t>(sub.delivered);
    one.max = static_cast<int64_t>(sub.max);
    one.cid = value(id_);
    to.push_back(std::move(one));
  };
  return client_.protocol().subscriptions().visit_some(place, slots, add);
}

observe::connection_snapshot client_report::finish(observe::connection_snapshot last,
                                                   closed_reason reason) const {
  if (log::debug_enabled()) {
    const auto fields = log_fields(to_text(reason));
    log::debug("{} - Client connection closed: {}", label(), to_text(reason));
  }
  last.out_msgs = static_cast<int64_t>(out_msgs_);
  last.out_bytes = static_cast<int64_t>(out_bytes_);
  last.stop = observe::wall_now();
  last.reason = std::string(to_text(reason));
  if (last.issuer_key != last.account) last.jwt = nullptr; // its key's scope may yet admit bearers
  if (last.jwt) last.jwt = std::make_shared<std::string>(*last.jwt); // frees the user's rules
  record_end(last, reason);
  return last;
}

void client_report::record_end(const observe::connection_snapshot& last,
                               closed_reason reason) const {
  const auto kind = incident_of(reason);
  if (!kind) return;
  observe::incident event;
  event.kind = *kind;
  event.category = last.reason;
  event.reason = profile_ && profile_->failure ? *profile_->failure : last.reason;
  if (event.reason == "EOF") return; // a load balancer's port check
  if (client_.access.rules()) event.account = last.account;
  event.user = last.authorized_user;
  event.client_name = last.name.empty() ? last.mqtt_client : last.name;
  event.ip = last.ip;
  event.cid = last.cid;
  observe::record_incident(std::move(event));
}

/// The fields and their order are those of the Go server's ClientInfo.
routing::requester_text
client_report::describe_requester(const routing::requester_view& how) const {
  const client_hub& hub = client_.hub();
  const nanos rtt = client_.protocol().figures().rtt;
  std::string out;
  json_writer w(out);
  w.begin_object();
  if (how.detailed) {
    w.member("start", rfc3339_nano(start_time_.time_since_epoch().count()));
    w.member("host", ip_);
    w.member("id", value(id_));
  }
  w.member("acc", client_.access.account().name());
  w.member_if("svc", how.service);
  if (how.detailed && profile_) {
    w.member_if("user", profile_->user);
    w.member_if("name", profile_->name);
    w.member_if("lang", profile_->lang);
    w.member_if("ver", profile_->version);
  }
  w.member_if("rtt", rtt.count());
  if (how.detailed || how.server) {
    w.member("server", hub.policy().info.server_name);
    w.member_if("cluster", hub.cluster().name);
  }
  if (how.detailed) {
    w.member("kind", "Client");
    w.member("client_type", speaks_mqtt(client_.kind()) ? "mqtt" : "nats");
    w.member_if("client_id", client_.protocol().mqtt_id());
  }
  w.end_object();
  return {std::move(out), rtt};
}

void client_report::trace_egress(const routing::subscription& sub, const routing::message& m,
                                 std::string_view why) const {
  const routing::shard_core& core = client_.access.shard().core();
  std::string filter;
  if (m.traced_filter) filter = *m.traced_filter;
  else core.subject_of(sub, filter);
  const routing::trace_target target{value(id_), name(), client_.access.account().name(), filter,
                                     core.queue_of(sub)};
  m.trace->delivered(target, why);
}

} // namespace troupe
