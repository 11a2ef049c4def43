#include "actors/leaf/leaf_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/client/encoder.hpp"
#include "protocol/peer/documents.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::leaf {
namespace {

// Servers know each other's complaints by these words.
constexpr std::string_view same_cluster_text = "remote leafnode has same cluster name";
constexpr std::string_view min_version_text =
    "connection rejected since minimum version required is";
constexpr std::string_view loop_text = "Loop detected";
constexpr std::string_view violation_text = "Permissions Violation";

/// After a fault that only a change of configuration mends.
constexpr nanos long_penalty = std::chrono::seconds(30);
constexpr nanos version_penalty = std::chrono::seconds(5);
/// A cluster's name stands in every line about its interest on the routes of the hub.
constexpr size_t longest_cluster_name = 1024;

std::optional<subject_permission> for_info(const std::optional<config::subject_permission>& lists) {
  return lists ? std::optional(subject_permission{lists->allow, lists->deny}) : std::nullopt;
}

/// nullptr: none.
const char* flaw_of_cluster(const std::string& name) {
  if (std::ranges::any_of(name, [](unsigned char c) { return c <= ' '; }))
    return "cluster name cannot contain spaces";
  if (name == no_leaf_origin) return "cluster name is reserved";
  return name.size() > longest_cluster_name ? "cluster name is too long" : nullptr;
}

} // namespace

std::optional<leaf_refusal> fault_of(const leaf_peer& peer, std::string_view own_cluster,
                                     const std::string& min_version) {
  if (const char* const flaw = flaw_of_cluster(peer.cluster))
    return leaf_refusal{closed_reason::protocol_violation, flaw};
  if (!peer.cluster.empty() && peer.cluster == own_cluster)
    return leaf_refusal{closed_reason::cluster_names_identical, std::string(same_cluster_text)};
  if (version_at_least(peer.version, min_version)) return std::nullopt;
  return leaf_refusal{closed_reason::minimum_version_required,
                      std::string(min_version_text) + ' ' + go_quote(min_version)};
}

leaf_core::leaf_core(leaf_port& port, leaf_settings_ptr settings, bool dialed)
    : port_(port), settings_(std::move(settings)),
      heartbeat_(settings_->ping_interval, settings_->ping_max), dialed_(dialed) {}

std::string leaf_core::greeting() {
  leaf_info info = port_.own_info();
  const compression_mode own = wanted_compression();
  if (own != compression_mode::not_supported)
    info.compression =
        to_text(negotiated_ && own != compression_mode::s2_auto ? compression_ : own);
  return leaf_info_line(info);
}

void leaf_core::begin(nanos round_trip, nanos now) {
  if (state_ != state::silent) return;
  state_ = dialed_ ? state::expects_info : state::expects_connect;
  first_round_trip_ = round_trip;
  handshake_ends_ = now + (dialed_ ? settings_->first_info_timeout : settings_->login_timeout);
}

size_t leaf_core::on_bytes(std::string_view in, nanos now) {
  heartbeat_.on_input();
  stream_changed_ = false;
  needed_ = 0;
  peer_parser_limits limits;
  limits.leaf_lines = true;
  limits.accounts = false;
  limits.max_control_line = settings_->max_control_line;
  limits.max_connect_line = settings_->max_connect_line;
  std::string_view rest = in;
  for (peer_op op; state_ != state::closed && !is_waiting() && !stream_changed_;) {
    if (state_ == state::expects_connect && !may_precede_login(rest)) {
      port_.log_error("authentication error - the first line is no CONNECT");
      end(closed_reason::authentication_failure, err_text::authorization_violation);
      break;
    }
    limits.max_payload = bounds_.max_payload;
    next_peer_op(rest, limits, op);
    // Before the admission no payload is waited for.
    if (op.kind == peer_op_kind::need_more && (op.needed == 0 || is_open())) {
      needed_ = op.needed;
      break;
    }
    rest.remove_prefix(op.consumed);
    handle(op, now);
  }
  return in.size() - rest.size();
}

/// CONNECT, or the one INFO that negotiates compression. As in nats-server the first letter
/// decides.
bool leaf_core::may_precede_login(std::string_view input) const {
  const compression_mode own = wanted_compression();
  const bool negotiates =
      !negotiated_ && own != compression_mode::off && own != compression_mode::not_supported;
  return input.empty() || input.find_first_of(negotiates ? "CcIi" : "Cc") == 0;
}

void leaf_core::handle(const peer_op& op, nanos now) {
  if (op.kind == peer_op_kind::message && is_open()) [[likely]]
    return on_message(op, now);
  if (op.kind == peer_op_kind::violation) {
    const violation_effect effect = effect_of(op.error);
    return refuse(effect.reason, effect.err.empty() ? to_text(effect.reason) : effect.err);
  }
  if (op.kind == peer_op_kind::info) return on_info(op.argument, now);
  if (state_ == state::expects_connect) return on_connect(op.argument);
  if (op.kind == peer_op_kind::ping) return port_.answer_ping();
  if (op.kind == peer_op_kind::err) return on_error(op.argument);
  if (op.kind == peer_op_kind::ok) return;
  if (op.kind == peer_op_kind::pong && is_open()) {
    heartbeat_.on_pong(now);
    if (open_pings_ > 0) --open_pings_;
    if (pongs_to_probe_ > 0 && --pongs_to_probe_ == 0) port_.probe_answered(probe_);
    return adapt_compression();
  }
  if ((op.kind == peer_op_kind::subscribe || op.kind == peer_op_kind::unsubscribe) && is_open())
    return on_interest(op);
  refuse(closed_reason::protocol_violation, err_text::unknown_operation);
}

/// The peer closes the connection itself if the error is final.
void leaf_core::on_error(std::string_view text) {
  port_.log_error("Leafnode Error " + std::string(text));
  const auto says = [&](std::string_view words) { return text.find(words) != text.npos; };
  if (says(min_version_text)) penalty_ = version_penalty;
  if (says(same_cluster_text) || says(loop_text)) penalty_ = long_penalty;
  if (says(loop_text)) end(closed_reason::protocol_violation, {});
}

// -- the handshake --------------------------------------------------------------------------------

void leaf_core::on_connect(std::string_view json) {
  const result<leaf_connect> who = parse_leaf_connect(json);
  if (!who) return refuse(closed_reason::protocol_violation, "CONNECT: " + who.error().context);
  if (!who->lang.empty())
    return refuse(closed_reason::incorrect_port, "attempted to connect to leaf node port");
  if (!who->gateway.empty())
    return refuse(closed_reason::wrong_gateway, "Rejecting connection from gateway "
                                                    + go_quote(who->gateway)
                                                    + " on the leafnode port");
  if (!negotiated_ && !who->compress_mode.empty() && who->compress_mode != to_text(compression_))
    compression_ = compression_mode::off;
  peer_ = std::make_shared<const leaf_peer>(
      leaf_peer{.id = who->server_id,
                .name = who->name,
                .version = who->version,
                .cluster = who->cluster,
                .domain = who->domain,
                .account = who->remote_account,
                .headers = who->headers && port_.own_info().headers,
                .traces = who->protocol >= trace_protocol,
                .is_troupe = who->go.starts_with(troupe_runtime),
                .is_hub = who->is_hub,
                .isolated = settings_->isolate || who->isolate,
                .takes_new_terms = who->takes_new_terms,
                .extends = who->extends});
  denied_by_peer_ = who->deny_pub;
  state_ = state::waiting;
  // A service or a resolver that decides about the login has a time of its own.
  handshake_ends_ += settings_->login_timeout;
  port_.authorize(*who);
}

bool leaf_core::check_peer() {
  if (const auto fault = fault_of(*peer_, port_.own_info().cluster, settings_->min_version))
    refuse(fault->reason, fault->text);
  return state_ != state::closed;
}

void leaf_core::on_info(std::string_view json, nanos now) {
  const result<leaf_info> info = parse_leaf_info(json);
  if (!info) return refuse(closed_reason::protocol_violation, "INFO: " + info.error().context);
  if (state_ == state::expects_info) return on_first_info(*info, now);
  if (state_ == state::expects_connect) {
    negotiate(info->compression);
    return;
  }
  if (!dialed_) return; // a leaf node with a listener of its own tells all its links of its URLs
  port_.news(*info);
  if (state_ == state::expects_welcome && info->connect_info) on_welcome(*info);
  else if (is_open() && info->connect_info && peer_->is_troupe) on_new_terms(*info);
}

void leaf_core::on_first_info(const leaf_info& info, nanos now) {
  if (info.client_id == 0 || (info.leafnode_urls.empty() && !info.info_on_connect)) {
    port_.log_error(
        "attempted to connect to wrong port: the URL has to name the port of leafnodes");
    return end(closed_reason::incorrect_port, {});
  }
  handshake_ends_ = now + std::max(settings_->login_timeout, settings_->first_info_timeout);
  if (!negotiated_ && negotiate(info.compression)) return;
  const leaf_info self = port_.own_info();
  peer_ = std::make_shared<const leaf_peer>(
      leaf_peer{.id = info.server_id,
                .name = info.server_name.empty() ? info.server_id : info.server_name,
                .version = info.version,
                .cluster = info.cluster,
                .domain = info.domain,
                .account = {},
                .headers = info.headers && self.headers,
                .traces = info.proto >= trace_protocol,
                .is_troupe = info.go.starts_with(troupe_runtime),
                .is_hub = !settings_->hub,
                .isolated = settings_->isolate});
  if (const char* const flaw = flaw_of_cluster(peer_->cluster))
    return refuse(closed_reason::protocol_violation, flaw);
  leaf_connect login;
  login.version = self.version;
  login.server_id = self.server_id;
  login.name = self.server_name;
  login.cluster = self.cluster;
  login.domain = self.domain;
  login.protocol = self.proto;
  login.go = self.go;
  login.takes_new_terms = self.go.starts_with(troupe_runtime);
  login.headers = peer_->headers;
  login.is_hub = settings_->hub;
  login.extends = settings_->extends && peer_->is_troupe;
  login.isolate = settings_->request_isolation;
  login.deny_pub = settings_->deny_imports;
  login.compress_mode = to_text(compression_);
  login.jetstream = self.jetstream;
  // A signature of JSON or of a token's front could be passed off as a claim of this key.
  if (info.nonce.starts_with('{') || info.nonce.find('.') != std::string::npos)
    return refuse(closed_reason::protocol_violation, "invalid nonce");
  port_.sign(login, info.nonce);
  port_.send(leaf_connect_line(login));
  state_ = state::expects_welcome;
  if (!info.info_on_connect) on_welcome(info);
}

void leaf_core::on_welcome(const leaf_info& info) {
  leaf_peer known = *peer_;
  known.account = info.remote_account;
  known.extends = settings_->extends && info.extends;
  known.limits_groups = info.import_subjects
                        && names_a_group(info.import_subjects->allow, info.import_subjects->deny);
  peer_ = std::make_shared<const leaf_peer>(std::move(known));
  permissions_->restrict_self(info.import_subjects, info.export_subjects);
  state_ = state::waiting;
  port_.welcomed();
}

void leaf_core::admit(const leaf_admission& terms, nanos jitter, nanos now) {
  if (!is_waiting()) return;
  state_ = state::open;
  account_ = terms.account;
  heartbeat_.begin(jitter, now);
  is_of_system_ = terms.is_system;
  apply_denies(*permissions_, terms.border);
  if (dialed_) return;
  if (terms.user) permissions_->restrict_peer(*terms.user);
  send_terms(terms.user);
}

void leaf_core::apply_denies(leaf_permissions& to, domain_border border) const {
  to.set_border(std::move(border));
  if (!dialed_)
    return to.deny_outbound(denied_by_peer_, {.account = peer_->account, .remote = account_});
  const account_names names{.account = account_, .remote = peer_->account};
  to.deny_inbound(settings_->deny_imports, names);
  to.deny_outbound(settings_->deny_exports, names);
}

void leaf_core::send_terms(const std::optional<config::permissions>& user) {
  leaf_info welcome = port_.own_info();
  welcome.nonce.clear();
  welcome.connect_info = true;
  welcome.remote_account = account_;
  welcome.account_is_system = is_of_system_;
  welcome.extends = permissions_->border().replicates;
  if (user) {
    welcome.import_subjects = for_info(user->subscribe);
    welcome.export_subjects = for_info(user->publish);
  }
  port_.send(leaf_info_line(welcome));
}

// -- wider permissions ----------------------------------------------------------------------------

/// nats-server is not told: with new lists it would forget the border of its JetStream domain.
void leaf_core::widen(const std::optional<config::permissions>& user) {
  if (!is_open()) return;
  auto next = std::make_shared<leaf_permissions>();
  apply_denies(*next, permissions_->border());
  if (user) next->restrict_peer(*user, permissions_.get());
  permissions_ = std::move(next);
  if (peer_->takes_new_terms) send_terms(user);
  port_.permissions_changed();
}

void leaf_core::on_new_terms(const leaf_info& info) {
  auto next = std::make_shared<leaf_permissions>();
  next->restrict_self(info.import_subjects, info.export_subjects);
  apply_denies(*next, permissions_->border());
  permissions_ = std::move(next);
  port_.permissions_changed();
}

// -- compression ----------------------------------------------------------------------------------

compression_mode leaf_core::wanted_compression() const {
  return compressed_below_ ? compression_mode::off : settings_->compression.mode;
}

/// True: S2 begins, or the connection has ended.
bool leaf_core::negotiate(std::string_view theirs) {
  negotiated_ = true;
  const result<compression_mode> agreed = agree(wanted_compression(), theirs);
  if (!agreed) {
    refuse(closed_reason::protocol_violation, agreed.error().context);
    return true;
  }
  compression_ = compressed_below_ ? compression_mode::off : *agreed;
  if (!is_s2(compression_)) return false;
  if (compression_ == compression_mode::s2_auto)
    compression_ = mode_for(first_round_trip_, settings_->compression.round_trips);
  if (dialed_) port_.send(greeting());
  port_.compress(compression_);
  if (!dialed_) port_.send(greeting());
  stream_changed_ = true;
  return true;
}

void leaf_core::adapt_compression() {
  compression_mode wanted = wanted_compression();
  if (!is_s2(wanted) || !is_s2(compression_)) return;
  if (wanted == compression_mode::s2_auto)
    wanted = mode_for(round_trip(), settings_->compression.round_trips);
  if (std::exchange(compression_, wanted) != wanted) port_.compress(wanted);
}

void leaf_core::renew(leaf_settings_ptr settings) {
  const compression_mode mode_before = wanted_compression();
  const leaf_settings_ptr before = std::exchange(settings_, std::move(settings));
  const compression_mode mode = wanted_compression();
  const bool same_stream = mode == mode_before || (is_s2(mode) && is_s2(compression_))
                           || (is_open() && compression_ == compression_mode::not_supported);
  const auto terms = [](const leaf_settings& s) {
    return std::tie(s.isolate, s.hub, s.request_isolation, s.deny_imports, s.deny_exports,
                    s.ping_interval, s.ping_max, s.extends);
  };
  if (!same_stream || terms(*before) != terms(*settings_))
    return end(closed_reason::client_closed, {});
  if (is_open() && (dialed_ || check_peer())) adapt_compression();
}

// -- interest and messages ------------------------------------------------------------------------

void leaf_core::on_interest(const peer_op& change) {
  if (!is_valid_subject(change.subject)) return port_.send(err_line("Invalid Subscription"));
  const passage verdict = change.kind == peer_op_kind::unsubscribe
                              ? passage::allowed
                              : permissions_->judge_interest(change.subject);
  if (verdict == passage::allowed) port_.change_interest(change);
  else if (verdict == passage::violation) violated("Subscription", change.subject);
}

void leaf_core::on_message(const peer_op& message, nanos now) {
  const passage verdict = permissions_->judge_message(message.subject, now);
  if (verdict == passage::allowed || (peer_->is_troupe && message.subject == pace_subject))
    port_.deliver(message);
  else if (verdict == passage::violation) violated("Publish", message.subject);
}

/// A spoke never drops its hub for this.
void leaf_core::violated(std::string_view action, std::string_view subject) {
  if (peer_->is_hub) return;
  const std::string quoted = go_quote(subject);
  port_.log_error(std::string(action) + " Violation on " + quoted
                  + " - Check other side configuration");
  end(closed_reason::protocol_violation,
      std::string(violation_text) + " for " + std::string(action) + " to " + quoted);
}

// -- time and end ---------------------------------------------------------------------------------

void leaf_core::end(closed_reason why, std::string_view err) {
  const state before = std::exchange(state_, state::closed);
  if (before == state::closed) return;
  if (!err.empty() && before != state::silent) port_.send(err_line(err));
  port_.close(why);
}

void leaf_core::refuse(closed_reason why, std::string_view text) {
  if (state_ != state::closed) port_.log_error(text);
  end(why, text);
}

void leaf_core::end_loop(std::string_view account) {
  penalty_ = long_penalty;
  refuse(closed_reason::protocol_violation, std::string(loop_text)
                                                + " for leafnode account=" + go_quote(account)
                                                + ". Delaying attempt to reconnect for 30s");
}

nanos leaf_core::deadline() const {
  if (is_open())
    return std::min({heartbeat_.deadline(), bounds_.user_expires, bounds_.account_expires});
  return state_ == state::closed ? nanos::max() : handshake_ends_;
}

void leaf_core::probe(int32_t number, nanos now) {
  if (!is_open()) return;
  probe_ = number;
  if (open_pings_ == 0) heartbeat_.on_ping_sent(now);
  pongs_to_probe_ = ++open_pings_;
  port_.send(ping_line);
}

void leaf_core::on_deadline(nanos now) {
  if (now < deadline()) return;
  if (!is_open()) {
    if (dialed_)
      return refuse(closed_reason::stale_connection, "Stale Leaf Node Connection - Closing");
    return end(closed_reason::authentication_timeout, err_text::authentication_timeout);
  }
  if (now >= bounds_.user_expires)
    return end(closed_reason::authentication_expired, err_text::user_expired);
  if (now >= bounds_.account_expires)
    return end(closed_reason::authentication_expired, err_text::account_expired);
  const links::heartbeat_core::step step = heartbeat_.on_deadline(now);
  if (step == links::heartbeat_core::step::ping) {
    ++open_pings_;
    port_.send(ping_line);
  }
  if (step == links::heartbeat_core::step::stale)
    end(closed_reason::stale_connection, err_text::stale_connection);
}

} // namespace troupe::leaf
