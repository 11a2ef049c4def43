#include "actors/main/login_bridge.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/role_rights.hpp"
#include "actors/auth/secret_check.hpp"
#include "actors/fetch/http_url.hpp"
#include "actors/jetstream/operator/operator_bus.hpp"
#include "actors/observe/logger.hpp"
#include "http/forwarded.hpp"
#include "protocol/auth/web_token.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

/// Empty for one that could change the policy in which it stands.
std::string policy_source_of(const std::string& url) {
  const auto parsed = parse_http_url(url);
  const std::string origin = parsed ? parsed->origin() : std::string();
  const auto is_plain = [](char c) {
    return is_letter(c) || is_digit(c) || std::string_view(".-:/[]").find(c) != std::string::npos;
  };
  return std::ranges::all_of(origin, is_plain) ? origin : std::string();
}

std::string visitor_json(const monitor_user& who, bool monitors) {
  const user_rules& user = *who.rules;
  std::string out;
  json_writer w(out);
  w.begin_object();
  w.member("name", who.name);
  w.member("account", user.account);
  w.member("roles", user.roles ? user.roles->names : std::vector<std::string>());
  w.member("monitor", monitors);
  w.member_if("expires", user.expires_at_s);
  if (user.roles) {
    w.key("streams");
    w.begin_array();
    for (const stream_grant& grant : user.roles->streams) {
      w.begin_object();
      w.member("stream", grant.stream);
      w.member("read", grant.read);
      w.member("manage", grant.manages);
      w.end_object();
    }
    w.end_array();
  }
  w.end_object();
  return out;
}

void begin_console_request(const node& server, const jetstream::console_caller& caller,
                           std::string_view body, const http::visitor::answer_listener& done) {
  const auto request = jetstream::parse_console_request(body);
  if (!request) {
    caller.audit("console", {}, "the request is invalid");
    return done(request.error());
  }
  // A password that is not enough at the port of clients is not enough here, unless a role says so.
  const node_policy_ptr policy = server.context().policy();
  if (policy->info.tls_verify && !request->publish
      && !may_monitor(*caller.user, policy->system_account)) {
    const std::string_view why = "needs a role with monitor, since clients need a certificate";
    caller.audit(request->close_client ? "console.client.close" : "console", request->subject, why);
    return done(jetstream::console_error(403, why));
  }
  server.serve_console(caller, *request, done);
}

jetstream::console_caller caller_of(const node& server, const monitor_user& who,
                                    const http::request_source& from) {
  return {&server.context(), who.rules, who.identity, who.name, from.ip, from.forwarded};
}

bool is_addressed_to_issuer(const web_token& token) {
  json_reader reader;
  return json_value::read(reader, token.claims)["aud"].text() == token.issuer;
}

/// Reports a refused single sign-on with `why`, and returns `told` for the browser.
error refuse_single_sign_on(const http::request_source& from, const std::string& why, error told) {
  auth_decision decision = auth_decision::refuse(why);
  decision.logs_why = true;
  report_refused_monitor_login({}, from.ip, from.forwarded, decision);
  return told;
}

http::visitor visitor_of(const node& server, const monitor_user& who,
                         const http::request_source& from) {
  const jetstream::console_caller caller = caller_of(server, who, from);
  http::visitor out;
  out.may_monitor = may_monitor(*who.rules, server.context().policy()->system_account);
  // An unrestricted token that has `monitor` from a role administers only its own account.
  out.sees_inboxes = !who.rules->roles && !who.rules->monitors;
  out.json = visitor_json(who, out.may_monitor);
  out.refused = [caller](std::string_view path, std::string_view why) {
    caller.audit("monitor", path, why);
  };
  out.request = [&server, caller](std::string_view body,
                                  const http::visitor::answer_listener& done) {
    begin_console_request(server, caller, body, done);
  };
  return out;
}

} // namespace

login_bridge::login_bridge(node& server)
    : node_(server),
      logins_(monitor_logins::parts{[&server] { return server.context().policy()->auth; },
                                    std::bind_front(&node::ask_service, &server),
                                    observe::wall_seconds}) {}

http::login_settings login_bridge::settings() const {
  const auto options = node_.options();
  const config::monitoring_options& own = options->identity.monitoring;
  if (!own.login) return {};
  http::login_settings out{true, own.open_to};
  const auto issuer = options->identity.issuers.find(own.issuer);
  if (issuer == options->identity.issuers.end()) return out;
  out.issuer = issuer->second.url;
  out.client_id = own.client_id;
  out.audience = issuer->second.audiences.front();
  const issuer_endpoints endpoints = node_.endpoints_of(own.issuer);
  out.scopes = own.scopes;
  out.login_parameters = own.login_parameters;
  out.authorization_endpoint = endpoints.authorization;
  out.has_client_secret = !own.client_secret.empty();
  out.issuer_origins = policy_source_of(out.issuer);
  const std::string tokens = policy_source_of(endpoints.token);
  if (!tokens.empty() && tokens != out.issuer_origins) out.issuer_origins += ' ' + tokens;
  return out;
}

login_request login_bridge::request_of(const http::credentials& given,
                                       const std::string& ip) const {
  login_request request;
  request.host = ip;
  request.who.name = "troupe monitoring";
  request.who.user = given.user;
  (given.user.empty() ? request.who.auth_token : request.who.pass) = given.secret;
  if (node_.options()->operators.enabled() && given.secret.starts_with("eyJ"))
    request.who.jwt = given.secret;
  return request;
}

void login_bridge::log_in(const http::credentials& given, const http::request_source& from,
                          listener done) {
  if (given.is_ticket) {
    // A ticket that has ended is no incident: that of each open dashboard does.
    const auto who = tickets_.use(given.secret, from.ip, *node_.context().policy()->auth,
                                  observe::wall_seconds());
    if (who) return done(visitor_of(node_, *who, from));
    return done(error{errc::unauthorized, "The ticket has ended, or is of another server"});
  }
  const auto tell = [this, from, done = std::move(done)](const result<monitor_user>& who) {
    if (who) done(visitor_of(node_, *who, from));
    else done(who.error());
  };
  logins_.log_in(request_of(given, from.ip), tell, from.forwarded);
}

void login_bridge::issue_ticket(const http::ticket_request& asked, const http::request_source& from,
                                listener done) {
  const std::string id_digest = asked.id_token.empty() ? "" : secret_digest(asked.id_token);
  const auto issue = [this, from, id_digest,
                      done = std::move(done)](const result<monitor_user>& who) {
    if (!who) return done(who.error());
    auto ticket = tickets_.issue(*who, from.ip, observe::wall_seconds());
    if (!ticket) {
      const std::string& why = ticket.error().context;
      if (ticket.error().code == errc::unavailable) log::warn("Monitoring: {}", why);
      caller_of(node_, *who, from).audit("login", "monitoring", why);
      return done(ticket.error());
    }
    http::visitor out = visitor_of(node_, *who, from);
    out.ticket = std::move(*ticket);
    out.by_id_token = !id_digest.empty() && who->token_digest == id_digest;
    done(std::move(out));
  };
  if (!asked.given.secret.empty())
    logins_.log_in(request_of(asked.given, from.ip), issue, from.forwarded);
  else if (asked.code.empty()) log_in_by_tokens({asked.access_token, asked.id_token}, from, issue);
  else log_in_by_code({asked.code, asked.code_verifier, asked.redirect_uri}, from, issue);
}

void login_bridge::log_in_by_code(const authorization_code& code, const http::request_source& from,
                                  const monitor_logins::listener& done) {
  const auto options = node_.options();
  if (options->identity.monitoring.issuer.empty())
    return done(error{errc::malformed, "A code needs an issuer in identity.monitoring"});
  const auto fail = [from, done](const error& why) {
    const error unavailable{errc::unavailable, std::string(err_text::provider_unavailable)};
    done(refuse_single_sign_on(from, "the code was not redeemed: " + why.context,
                               why.code == errc::unauthorized ? why : unavailable));
  };
  const auto redeem = [this, options, code, from, done, fail] {
    const code_budget::sender sender{from.ip, std::string(http::last_hop_of(from.forwarded))};
    if (!failed_codes_.admits(sender, observe::wall_seconds()))
      return fail({errc::unavailable, "too many codes have failed within a minute"});
    const config::monitoring_options& client = options->identity.monitoring;
    const auto tokens =
        redeem_code(options->identity.issuers.at(client.issuer), node_.endpoints_of(client.issuer),
                    client, code, stopping_.get_token());
    if (tokens) return log_in_by_tokens(*tokens, from, done);
    failed_codes_.count_failure(sender);
    fail(tokens.error());
  };
  codes_.run({{.name = from.ip}, redeem, fail});
}

void login_bridge::log_in_by_tokens(const provider_tokens& tokens, const http::request_source& from,
                                    const monitor_logins::listener& done) {
  // An access token may be opaque, or meant for another service. It is then no failed login, and a
  // callout must not see it.
  const auto options = node_.options();
  std::vector<login_request> requests;
  for (const std::string* text : {&tokens.access_token, &tokens.id_token}) {
    const auto token = read_web_token(*text);
    const auto has_issued = [&](const auto& one) { return token->is_from(one.second.url); };
    // Okta's org server addresses access tokens to itself, and others cannot verify them. The
    // login would first wait for a fetch of their key.
    const bool is_for_provider = text == &tokens.access_token && !tokens.id_token.empty() && token
                                 && is_addressed_to_issuer(*token);
    if (token && !is_for_provider && std::ranges::any_of(options->identity.issuers, has_issued))
      requests.push_back(request_of({{}, *text}, from.ip));
  }
  if (requests.empty()) {
    const std::string why = "the provider gave no JWT of a configured issuer: check the issuer's "
                            "url, and that scopes has openid";
    return done(refuse_single_sign_on(from, why, {errc::unauthorized, why}));
  }
  logins_.log_in(requests[0], done, from.forwarded,
                 requests.size() > 1 ? std::optional(requests[1]) : std::nullopt);
}

bool login_bridge::end_ticket(std::string_view ticket, const http::request_source& from) {
  const auto who = tickets_.end(ticket);
  if (who) caller_of(node_, *who, from).audit("logout", "monitoring", std::string_view());
  return who.has_value();
}

void login_bridge::sweep_tickets() {
  tickets_.sweep(*node_.context().policy()->auth, observe::wall_seconds());
}

void login_bridge::stop() {
  stopping_.request_stop();
  codes_.stop();
  logins_.stop();
}

} // namespace troupe
