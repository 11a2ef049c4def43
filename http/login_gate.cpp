#include "http/login_gate.hpp"

#include <algorithm>
#include <utility>

#include "http/answer_head.hpp"
#include "http/endpoints/healthz.hpp"
#include "http/page_query.hpp"
#include "http/ui_files.hpp"
#include "protocol/auth/user_limits.hpp"
#include "protocol/base64.hpp"
#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/subject/inbox.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe::http {
namespace {

/// Otherwise any site could read it through a browser within `open_to`.
response as_private(response page) {
  page.allow_any_origin = false;
  page.no_store = page.no_sniff = true;
  if (page.later)
    page.later = [start = std::move(page.later)](const page_resumer& resume) {
      start([resume](std::function<response()> rest) {
        resume([finish = std::move(rest)] { return as_private(finish()); });
      });
    };
  return page;
}

response without_inbox_names(response page) {
  if (page.content_type.starts_with("application/j") || page.content_type.starts_with("text/"))
    hide_inbox_names(page.body);
  if (page.later)
    page.later = [start = std::move(page.later)](const page_resumer& resume) {
      start([resume](std::function<response()> rest) {
        resume([finish = std::move(rest)] { return without_inbox_names(finish()); });
      });
    };
  return page;
}

response private_json(std::string body) {
  response page;
  page.body = std::move(body);
  return as_private(std::move(page));
}

response gate_refusal(int status, const std::string& why) {
  response page = refusal(status);
  page.body = why + '\n';
  return as_private(std::move(page));
}

response gate_refusal(const error& why) {
  if (why.code == errc::malformed) return gate_refusal(400, why.context);
  if (why.code == errc::unauthorized) return gate_refusal(401, why.context);
  return gate_refusal(why.code == errc::io_failed ? 504 : 503, why.context);
}

/// Returns whether the request comes from a network of `open_to`, and through no proxy.
bool is_open_to(const login_settings& settings, const page_call& call) {
  return call.forwarded.empty() && !settings.open_to.empty()
         && source_allowed(settings.open_to, call.ip);
}

request_source source_of(const page_call& call) {
  return {std::string(call.ip), std::string(call.forwarded)};
}

void write_code_flow(json_writer& w, const login_settings& settings) {
  w.key("flow");
  w.begin_object();
  w.member("scope", settings.scopes);
  w.member("confidential", settings.has_client_secret);
  w.member("authorization_endpoint", settings.authorization_endpoint);
  w.key("parameters");
  w.begin_object();
  for (const auto& [name, value] : settings.login_parameters)
    w.member(name, value);
  w.end_object();
  w.end_object();
}

response login_page(const login_settings& settings, const page_call& call, const visitor& who) {
  std::string out;
  json_writer w(out);
  w.begin_object();
  w.member("login", settings.is_required);
  if (settings.is_required) w.member("open", is_open_to(settings, call));
  if (!settings.issuer.empty()) {
    w.key("oidc");
    w.begin_object();
    w.member("issuer", settings.issuer);
    w.member("client_id", settings.client_id);
    w.member("audience", settings.audience);
    w.end_object();
    write_code_flow(w, settings);
  }
  if (!who.json.empty()) {
    w.key("user");
    w.raw(who.json);
  }
  if (!who.ticket.empty()) w.member("ticket", who.ticket);
  if (who.by_id_token) w.member("by_id_token", true);
  w.end_object();
  return private_json(std::move(out));
}

response with_connect_sources(response file, const std::string& sources) {
  constexpr std::string_view own = "connect-src 'self'";
  if (const size_t at = file.security_policy.find(own); at != own.npos && !sources.empty())
    file.security_policy.insert(at + own.size(), ' ' + sources);
  return file;
}

bool is_plain_health_check(const query& params) {
  const auto asked = read_query<health_request>(params);
  return asked && !asked->details && asked->account.empty() && asked->stream.empty()
         && asked->consumer.empty();
}

/// The error's text names accounts, streams and remote servers.
response without_health_error(response page) {
  json_reader reader;
  observe::health_snapshot health;
  health.status = json_value::read(reader, page.body)["status"].text();
  page.body = render_healthz(health, false);
  return page;
}

response console_page(const visitor& who, std::string_view body) {
  response page;
  page.later = [request = who.request, body](const page_resumer& resume) {
    request(body, [resume](result<std::string> answer) {
      resume([answer = std::move(answer)]() mutable {
        return answer ? private_json(std::move(*answer)) : gate_refusal(answer.error());
      });
    });
  };
  return page;
}

std::optional<ticket_request> parse_ticket_request(std::string_view body) {
  json_reader reader;
  const json_value json = json_value::read(reader, body);
  const auto text = [&](std::string_view name) { return std::string(json[name].text()); };
  if (!text("user").empty() && !text("password").empty())
    return ticket_request{.given = {text("user"), text("password")}};
  if (!text("token").empty()) return ticket_request{.given = {{}, text("token")}};
  if (!text("access_token").empty() || !text("id_token").empty())
    return ticket_request{.access_token = text("access_token"), .id_token = text("id_token")};
  if (text("code").empty() || text("code_verifier").empty() || text("redirect_uri").empty())
    return std::nullopt;
  return ticket_request{.code = text("code"),
                        .code_verifier = text("code_verifier"),
                        .redirect_uri = text("redirect_uri")};
}

/// Answers by `then` once the login that `begin` starts has succeeded.
response after_login(std::function<void(login_port::listener)> begin,
                     std::function<response(const visitor&)> then) {
  response page;
  page.later = [begin = std::move(begin), then = std::move(then)](const page_resumer& resume) {
    begin([resume, then](result<visitor> who) {
      resume([then, who = std::move(who)] { return who ? then(*who) : gate_refusal(who.error()); });
    });
  };
  return page;
}

} // namespace

std::optional<credentials> parse_credentials(std::string_view header) {
  const std::string_view scheme = header.substr(0, header.find(' '));
  const std::string_view rest = trim_blanks(header.substr(scheme.size()));
  if (rest.empty()) return std::nullopt;
  if (same_ignoring_case(scheme, "Bearer")) return credentials{{}, std::string(rest)};
  if (same_ignoring_case(scheme, "Ticket")) return credentials{{}, std::string(rest), true};
  if (!same_ignoring_case(scheme, "Basic")) return std::nullopt;
  const std::string both = base64_decode(rest).value_or("");
  const size_t colon = both.find(':');
  if (colon == 0 || colon == both.npos || colon + 1 == both.size()) return std::nullopt;
  return credentials{both.substr(0, colon), both.substr(colon + 1)};
}

login_gate::login_gate(login_port& port, pages& from, std::string_view base_path, work_lane* lane)
    : port_(port), behind_([to = router(from, base_path, lane)](const page_call& call) mutable {
        return to.handle(call.target, call.accept, call.has_login);
      }),
      base_path_(normalize_base_path(base_path)) {}

login_gate::login_gate(login_port& port, page_handler behind)
    : port_(port), behind_(std::move(behind)) {}

/// Without the base path; empty if it lies elsewhere.
std::string_view login_gate::own_path(std::string_view path) const {
  if (base_path_.empty() || !path.starts_with(base_path_)) return {};
  return base_path_ == "/" ? path : path.substr(base_path_.size());
}

response login_gate::operator()(const page_call& call) const {
  const auto target = parse_target(call.target);
  const std::string_view path = target ? own_path(target->path) : std::string_view();
  const login_settings settings = port_.settings();
  if (path == "/ui/login") {
    if (!settings.is_required || call.authorization.empty()) return login_page(settings, call, {});
    return with_login(
        call, [settings, call](const visitor& who) { return login_page(settings, call, who); });
  }
  if (!settings.is_required) return behind_(call);
  if (!target) return refusal(400);
  if (path == "/ui/request" || path == "/ui/ticket" || path == "/ui/logout") {
    if (call.method != "POST") return refusal(405);
    if (path == "/ui/ticket") return ticket_page(call, settings);
    if (path == "/ui/logout") return logout_page(call);
    return with_login(call, [call](const visitor& who) { return console_page(who, call.body); });
  }
  if (std::ranges::count(ui_files(), path, &ui_file::path) > 0)
    return with_connect_sources(behind_(call), settings.issuer_origins);
  if ((call.method == "GET" || call.method == "HEAD") && is_open_to(settings, call))
    return as_private(without_inbox_names(behind_(call)));
  // Also with credentials: a probe must not depend on an identity provider.
  if (path == "/healthz" && is_plain_health_check(target->params))
    return without_health_error(behind_(call));
  return with_login(call, [this, call, whole = target->path](const visitor& who) {
    if (who.may_monitor) {
      page_call known = call;
      known.has_login = true;
      return as_private(who.sees_inboxes ? behind_(known) : without_inbox_names(behind_(known)));
    }
    const std::string why = "needs a role with monitor, or a user of the system account";
    who.refused(whole, why);
    return gate_refusal(403, "This page " + why);
  });
}

response login_gate::ticket_page(const page_call& call, const login_settings& settings) const {
  const auto asked = parse_ticket_request(call.body);
  if (!asked)
    return gate_refusal(400, "Send JSON with user and password, or token, or access_token and "
                             "id_token, or code, code_verifier and redirect_uri");
  return after_login(
      std::bind_front(&login_port::issue_ticket, &port_, *asked, source_of(call)),
      [settings, call](const visitor& who) { return login_page(settings, call, who); });
}

response login_gate::logout_page(const page_call& call) const {
  const auto given = parse_credentials(call.authorization);
  if (!given || !given->is_ticket) return gate_refusal(400, "Send the ticket that is to end");
  constexpr int max_tickets = 16;
  int ended = 0;
  std::string_view rest = given->secret;
  for (int n = 0; n < max_tickets && !rest.empty(); ++n)
    if (port_.end_ticket(take_field(rest, ','), source_of(call))) ++ended;
  return private_json("{\"ended\":" + std::to_string(ended) + "}");
}

response login_gate::with_login(const page_call& call,
                                std::function<response(const visitor&)> then) const {
  auto given = parse_credentials(call.authorization);
  if (!given) return gate_refusal(401, "Send Basic or Bearer credentials, or log in at /ui");
  return after_login(std::bind_front(&login_port::log_in, &port_, *given, source_of(call)),
                     std::move(then));
}

} // namespace troupe::http
