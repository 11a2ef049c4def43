#include "http/router.hpp"

#include "http/endpoints/healthz.hpp"
#include "http/endpoints/index.hpp"
#include "http/open_metrics.hpp"
#include "http/page_query.hpp"
#include "http/ui_files.hpp"
#include "protocol/text.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <optional>
#include <utility>

namespace troupe::http {

namespace {

response json(std::string body, int status = 200) {
  return {status, "application/json", std::move(body), true, false, {}};
}

response text(int status, std::string body) {
  return {status, "text/plain; charset=utf-8", std::move(body), false, false, {}};
}

response failed(const troupe::error& e) {
  return e.code == errc::unavailable ? text(503, e.context + "\n") : text(400, e.context);
}

response as_response(const result<std::string>& page) {
  return page ? json(*page) : failed(page.error());
}

response not_found() {
  auto out = text(404, "404 page not found\n");
  out.no_sniff = true;
  return out;
}

/// A path as it stands in a URL.
std::string escaped(std::string_view path) {
  constexpr std::string_view plain = "-_.~/$&+,:=@";
  return percent_encoded(
      path, [&](char c) { return !is_letter(c) && !is_digit(c) && !plain.contains(c); });
}

std::string html_escaped(std::string_view text) {
  std::string out;
  for (char c : text) {
    if (c == '&') out += "&amp;";
    else if (c == '<') out += "&lt;";
    else if (c == '>') out += "&gt;";
    else if (c == '"') out += "&#34;";
    else if (c == '\'') out += "&#39;";
    else out += c;
  }
  return out;
}

/// A path with empty parts or dots leads to the one without, as in Go's ServeMux; nothing for others.
std::optional<response> clean_path_instead(std::string_view path, std::string_view target) {
  auto clean = normalize_base_path(path);
  if (path.ends_with('/') && clean != "/") clean += '/';
  if (clean == path) return {};
  auto url = escaped(clean);
  // The rest as it came, but nothing that would break a header.
  for (unsigned char c : target.substr(std::min(target.find('?'), target.size()))) {
    if (c > ' ' && c < 0x7f) url += static_cast<char>(c);
    else append_hex_escape(url, '%', static_cast<char>(c));
  }
  response out{307, "text/html; charset=utf-8", {}, false, false, {}};
  out.body = "<a href=\"" + html_escaped(url) + "\">Temporary Redirect</a>.\n\n";
  out.location = std::move(url);
  return out;
}

/// Reads the options from the query, then asks for the page.
template <class Options>
response answer(pages& from, const query& params, result<Options> (*parse)(const query&),
                result<std::string> (pages::*page)(const Options&)) {
  auto options = parse(params);
  return options ? as_response((from.*page)(*options)) : failed(options.error());
}

/// Serves a page whose table has all its options.
template <class Options, result<std::string> (pages::*Page)(const Options&)>
response by_table(pages& from, const query& params) {
  return answer(from, params, read_query<Options>, Page);
}

response varz(pages& from, const query&) { return as_response(from.varz()); }
response actorz(pages& from, const query&) { return as_response(from.actorz()); }
response expvarz(pages& from, const query&) {
  return {200, "application/json; charset=utf-8", from.expvarz(), false, false, {}};
}
response stacksz(pages& from, const query&) { return json(from.stacksz()); }

response metrics(pages& from, std::string_view accept) {
  const metrics_format format = format_for(accept);
  auto out = as_response(from.metrics(format));
  if (out.status == 200) out.content_type = content_type_of(format);
  return out;
}

response connz(pages& from, const query& q) { return answer(from, q, parse_connz, &pages::connz); }
response clientz(pages& from, const query& q) {
  return answer(from, q, parse_clientz, &pages::clientz);
}
response connz_with_jwts(pages& from, const query& q) {
  auto options = parse_connz(q);
  if (options) options->may_see_jwts = true;
  return options ? as_response(from.connz(*options)) : failed(options.error());
}
response subsz(pages& from, const query& q) { return answer(from, q, parse_subsz, &pages::subsz); }

response ipqueuesz(pages& from, const query& q) {
  return answer(from, q, read_query<ipqueuesz_options>, &pages::ipqueuesz);
}
response statusz(pages& from, const query& q) {
  return answer(from, q, parse_statusz, &pages::statusz);
}
response mqttz(pages& from, const query& q) { return answer(from, q, parse_mqttz, &pages::mqttz); }

response streamz(pages& from, const query& q) {
  return answer(from, q, parse_streamz, &pages::streamz);
}
response historyz(pages& from, const query&) { return json(from.historyz()); }
response consumerz(pages& from, const query& q) {
  const auto options = parse_consumerz(q);
  const auto page = options ? from.consumerz(*options) : options.error();
  if (!page && page.error().code == errc::not_found) return text(404, page.error().context);
  return as_response(page);
}
response backlogz(pages& from, const query& q) {
  return answer(from, q, parse_backlogz, &pages::backlogz);
}
response leaderz(pages& from, const query& q) {
  const auto question = parse_leaderz(q);
  const auto page = question ? from.leaderz(*question) : question.error();
  if (!page && page.error().code == errc::not_found) return text(404, page.error().context);
  return as_response(page);
}
response stopz(pages& from, const query& q) {
  const auto options = parse_stopz(q);
  if (!options) return failed(options.error());
  auto page = from.stopz(*options);
  if (!page) return failed(page.error());
  return json(std::move(page->body), page->may_stop ? 200 : 503);
}

response raftz(pages& from, const query& q) {
  const auto options = read_query<raftz_options>(q);
  const auto page = options ? from.raftz(*options) : options.error();
  if (!page && page.error().code == errc::not_found) return text(404, page.error().context);
  return as_response(page);
}

response healthz(pages& from, const query& q) {
  auto request = read_query<health_request>(q);
  if (!request) return failed(request.error());
  auto health = from.healthz(*request);
  return json(render_healthz(health), health.status_code);
}

response render_later(work_lane* lane, const std::function<response()>& render) {
  response out;
  out.later = [lane, render](const page_resumer& resume) {
    const auto work = [render, resume] {
      resume([page = render()]() mutable { return std::move(page); });
    };
    const auto fail = [resume](const error& why) { // the monitor reports it, as for any page
      resume([why]() -> response { throw std::runtime_error(why.context); });
    };
    const auto runs = lane->try_run({{}, work, fail});
    if (!runs) resume([] { return text(503, "too many pages wait for other servers\n"); });
  };
  return out;
}

struct route {
  std::string_view path;
  const char* counter; // in varz' http_req_stats; null: not counted, as upstream
  response (*serve)(pages&, const query&);
};

bool waits_for_other_servers(const route& page, const query& params) {
  if (page.serve != statusz)
    return std::ranges::contains(std::array{backlogz, leaderz, stopz, clientz}, page.serve);
  const auto options = parse_statusz(params);
  return options && (options->peers || options->cluster);
}

/// In a hang, the pages that wait for the silent part must not hold up those that report it.
bool waits_in_hang(const route& page, const query& params) {
  for (const auto never_waits : {statusz, stacksz, historyz, expvarz, ipqueuesz})
    if (page.serve == never_waits) return false;
  if (page.serve != healthz) return page.serve != nullptr;
  const auto asked = read_query<health_request>(params);
  return asked && (asked->details || !asked->consumer.empty() || asked->leaf_remotes_connected);
}

constexpr route routes[] = {
    {"/varz", "/varz", varz},
    {"/connz", "/connz", connz},
    {"/routez", "/routez", by_table<routez_options, &pages::routez>},
    {"/gatewayz", "/gatewayz", by_table<gatewayz_options, &pages::gatewayz>},
    {"/leafz", "/leafz", by_table<leafz_options, &pages::leafz>},
    {"/subsz", "/subsz", subsz},
    {"/subscriptionsz", "/subsz", subsz},
    {"/accountz", "/accountz", by_table<accountz_options, &pages::accountz>},
    {"/accstatz", "/accstatz", by_table<accstatz_options, &pages::accstatz>},
    {"/jsz", "/jsz", by_table<jsz_options, &pages::jsz>},
    {"/healthz", "/healthz", healthz},
    {"/ipqueuesz", nullptr, ipqueuesz},
    {"/raftz", nullptr, raftz},
    {"/stacksz", nullptr, stacksz},
    {"/debug/vars", nullptr, expvarz},
    {"/expvarz", nullptr, expvarz},
    {"/actorz", "/actorz", actorz},
    {"/statusz", "/statusz", statusz},
    {"/streamz", "/streamz", streamz},
    {"/mqttz", "/mqttz", mqttz},
    {"/historyz", "/historyz", historyz},
    {"/backlogz", "/backlogz", backlogz},
    {"/leaderz", "/leaderz", leaderz},
    {"/clientz", "/clientz", clientz},
    {"/stopz", nullptr, stopz},
    {"/consumerz", "/consumerz", consumerz},
    {"/metrics", "/metrics", nullptr}, // by the format that is wanted
};

} // namespace

std::string normalize_base_path(std::string_view path) {
  std::string out;
  for (size_t i = 0; i < path.size();) {
    auto end = std::min(path.find('/', i), path.size());
    auto part = path.substr(i, end - i);
    if (part == "..") out.resize(out.rfind('/') == std::string::npos ? 0 : out.rfind('/'));
    else if (!part.empty() && part != ".") out += "/" + std::string(part);
    i = end + 1;
  }
  return out.empty() ? "/" : out;
}

router::router(pages& from, std::string_view base_path, work_lane* lane)
    : pages_(from), base_path_(normalize_base_path(base_path)), lane_(lane) {}

response router::handle(std::string_view target, std::string_view accept, bool has_login) {
  auto parsed = parse_target(target);
  if (!parsed) return text(400, "400 Bad Request");
  std::string_view path = parsed->path;
  if (auto elsewhere = clean_path_instead(path, target)) return *elsewhere;
  if (path == base_path_) {
    pages_.count("/");
    response out;
    out.content_type = "text/html; charset=utf-8";
    out.body = render_index(base_path_);
    return out;
  }
  if (base_path_ != "/") {
    if (!path.starts_with(base_path_)) return not_found();
    path.remove_prefix(base_path_.size());
  }
  for (auto& file : ui_files())
    if (file.path == path)
      return {200, std::string(file.content_type), std::string(file.body), false, true,
              std::string(ui_security_policy)};
  auto found = std::find_if(std::begin(routes), std::end(routes),
                            [&](auto& r) { return r.path == path; });
  if (found == std::end(routes)) return not_found();
  if (found->counter) pages_.count(found->counter);
  const auto waits = pages_.board().last_if_failed() ? waits_in_hang : waits_for_other_servers;
  const auto serve = has_login && found->serve == connz ? connz_with_jwts : found->serve;
  if (lane_ != nullptr && waits(*found, parsed->params))
    return render_later(lane_, [serve, from = &pages_, params = parsed->params] {
      return serve(*from, params);
    });
  return serve ? serve(pages_, parsed->params) : metrics(pages_, accept);
}

} // namespace troupe::http
