#include "http/page_request.hpp"

#include "http/endpoints/healthz.hpp"
#include "http/status/group_reports.hpp"
#include "protocol/monitor/page_records.hpp"

namespace troupe {
namespace {

/// The option that turns JSZ into the question of another server's /stopz.
struct led_groups_request {
  bool is_wanted = false;
};

/// The options of a CONNZ that is the question of another server's /clientz, which shows no JWTs.
struct clientz_request {
  bool is_one = false;
  std::string search;
};

/// Reads a count of LEADERZ. Its error does not quote a number that is out of range.
template <auto Member, class T>
void decode_leader_count(json_decoder& d, T& out, std::string_view go_type) {
  json_decoder ahead = d;
  decode(ahead, out.*Member);
  if (ahead.error().empty()) d.take_raw();
  else d.refuse_value(go_type);
}

} // namespace

template <>
struct json_record<led_groups_request> {
  static constexpr std::string_view go_name{};
  static constexpr std::array fields{
      field<&led_groups_request::is_wanted>(http::led_groups_option)};
};

template <>
struct json_record<clientz_request> {
  static constexpr std::string_view go_name{};
  static constexpr std::array fields{field<&clientz_request::is_one>("troupe_clientz"),
                                     field<&clientz_request::search>("troupe_search")};
};

template <>
struct json_record<http::leader_question> {
  using o = http::leader_question;
  static constexpr std::string_view go_name{};
  static constexpr std::array fields{
      field<&o::account>("account"), field<&o::stream>("stream"), field<&o::consumer>("consumer"),
      field<&o::search>("search"),
      record_field<o>{"limit", "uint64", decode_leader_count<&o::limit, o>, nullptr}};
};

template <>
struct json_record<http::leader_request> {
  using o = http::leader_request;
  static constexpr std::string_view go_name{};
  static constexpr std::array fields{
      record_field<o>{"max_bytes", "uint64", decode_leader_count<&o::max_bytes, o>, nullptr},
      field<&o::lacks_login>("no_login"), field<&o::needs_no_domain>("no_domain"),
      field<&o::is_relayed>("relay")};
};

} // namespace troupe

namespace troupe::http {

namespace {

constexpr size_t max_page_options_bytes = 64 * 1024;

/// JSON without the blanks between its tokens.
std::string compact(const std::string& json) {
  std::string out(json.size() + 1, '\0');
  size_t length = 0;
  if (simdjson::minify(json.data(), json.size(), out.data(), length) != simdjson::SUCCESS)
    return json;
  out.resize(length);
  return out;
}

page_answer refused(int code, std::string text) { return {{}, code, std::move(text), false}; }

page_answer as_answer(result<std::string> page) {
  if (page) return {compact(*page), 0, {}, false};
  if (page.error().context.starts_with("filtered response")) return {{}, 0, {}, true};
  return refused(500, page.error().context);
}

/// Reads the options and renders the page. A wrong type gives 400, the page's own refusal 500.
template <class Options, class Render>
page_answer answer(std::string_view json, Render render) {
  Options options;
  if (auto read = decode_options(json, {}, options); !read)
    return refused(400, read.error().context);
  return as_answer(render(std::move(options)));
}

template <class Options>
page_answer answer(std::string_view json, pages& from,
                   result<std::string> (pages::*page)(const Options&),
                   result<Options> (*check)(Options) = nullptr) {
  return answer<Options>(json, [&](Options options) {
    const result<Options> checked = check ? check(std::move(options)) : std::move(options);
    return checked ? (from.*page)(*checked) : checked.error();
  });
}

page_answer answer_system_connz(std::string_view json, pages& from) {
  clientz_request clientz;
  connz_options options;
  if (auto read = decode_options(json, {}, clientz, options); !read)
    return refused(400, read.error().context);
  options.search = std::move(clientz.search);
  options.may_see_jwts = !clientz.is_one;
  const auto checked = check_connz(std::move(options));
  return as_answer(checked ? from.connz(*checked) : checked.error());
}

page_answer answer_jsz(std::string_view json, pages& from) {
  led_groups_request led_groups;
  jsz_options options;
  if (auto read = decode_options(json, {}, led_groups, options); !read)
    return refused(400, read.error().context);
  return as_answer(led_groups.is_wanted ? from.led_groups() : from.jsz(options));
}

page_answer answer_leaderz(std::string_view json, pages& from) {
  leader_request request;
  leader_question& question = request.question;
  if (auto read = decode_options(json, {}, question, request); !read)
    return refused(400, read.error().context);
  if (question.limit == 0 && (question.account.empty() || question.stream.empty()))
    return refused(500, "give a limit for a list, or an account and a stream");
  return as_answer(from.answer_peer(request));
}

} // namespace

page_answer answer_page(pages& from, std::string_view page, std::string_view options) {
  if (options.size() > max_page_options_bytes)
    return refused(400, "options are larger than 64 KiB");
  if (page == "CONNZ") return answer(options, from, &pages::connz, check_connz);
  if (page == "SYSTEM.CONNZ") return answer_system_connz(options, from);
  if (page == "SUBSZ") return answer(options, from, &pages::subsz, check_subsz);
  if (page == "ROUTEZ") return answer(options, from, &pages::routez);
  if (page == "GATEWAYZ") return answer(options, from, &pages::gatewayz);
  if (page == "LEAFZ") return answer(options, from, &pages::leafz);
  if (page == "ACCOUNTZ") return answer(options, from, &pages::accountz);
  if (page == "STATZ") return answer(options, from, &pages::accstatz);
  if (page == "JSZ") return answer_jsz(options, from);
  if (page == "ACCOUNT.JSZ") return answer(options, from, &pages::account_jsz);
  if (page == "IPQUEUESZ") return answer(options, from, &pages::ipqueuesz);
  if (page == "LEADERZ") return answer_leaderz(options, from);
  if (page == "RAFTZ")
    return answer<raftz_options>(options, [&](const raftz_options& wanted) -> result<std::string> {
      auto groups = from.raftz(wanted);
      if (!groups && groups.error().code == errc::not_found) return std::string("{}");
      return groups;
    });
  if (page == "HEALTHZ")
    return answer<health_request>(options, [&](const health_request& request) {
      return result<std::string>(render_healthz(from.healthz(request), true));
    });
  if (auto read = decode_options(options, {}); !read) return refused(400, read.error().context);
  if (page == "VARZ") return as_answer(from.varz());
  if (page == "EXPVARZ") return as_answer(from.expvarz());
  if (page == "ACTORZ") return as_answer(from.actorz());
  if (page == "STATUSZ") return as_answer(from.statusz({}));
  return refused(404, "no page of that name");
}

} // namespace troupe::http
