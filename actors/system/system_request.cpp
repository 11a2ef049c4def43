#include "actors/system/system_request.hpp"

#include <algorithm>
#include <array>
#include <span>

#include "protocol/base64.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/monitor/page_records.hpp"
#include "protocol/text.hpp"

namespace troupe {

template <>
struct json_record<request_filter> {
  using o = request_filter;
  static constexpr std::string_view go_name = "EventFilterOptions";
  static constexpr std::array fields{
      page_field<&o::name>("server_name"), page_field<&o::cluster>("cluster"),
      page_field<&o::host>("host"),        page_field<&o::exact>("exact_match"),
      page_field<&o::tags>("tags"),        page_field<&o::domain>("domain")};
};

template <>
struct json_record<client_order_options> {
  static constexpr std::string_view go_name{};
  static constexpr std::array fields{field<&client_order_options::cid>("cid")};
};

template <>
struct json_record<nsubs_options> {
  static void decode_queue(json_decoder& d, nsubs_options& out, std::string_view go_type) {
    std::string text;
    decode(d, text, go_type);
    if (auto bytes = base64_decode(text)) out.queue = std::move(*bytes);
    else d.fail("illegal base64 data in queue");
  }
  static constexpr std::string_view go_name{};
  static constexpr std::array fields{
      field<&nsubs_options::account>("acc"), field<&nsubs_options::subject>("subject"),
      record_field<nsubs_options>{"queue", "[]uint8", decode_queue, nullptr}};
};

template <>
struct json_record<profilez_options> {
  static constexpr std::string_view go_name = "ProfilezOptions";
  static constexpr std::array fields{field<&profilez_options::name>("name"),
                                     field<&profilez_options::debug>("debug", "int"),
                                     field<&profilez_options::duration_ns>("duration", "int")};
};

namespace {

struct named_call {
  std::string_view name;
  system_call call;
};

constexpr std::array<named_call, 18> pages{{
  {"IDZ", system_call::idz},
  {"STATSZ", system_call::statsz},
  {"VARZ", system_call::varz},
  {"SUBSZ", system_call::subsz},
  {"CONNZ", system_call::connz},
  {"ROUTEZ", system_call::routez},
  {"GATEWAYZ", system_call::gatewayz},
  {"LEAFZ", system_call::leafz},
  {"ACCOUNTZ", system_call::accountz},
  {"JSZ", system_call::jsz},
  {"HEALTHZ", system_call::healthz},
  {"PROFILEZ", system_call::profilez},
  {"EXPVARZ", system_call::expvarz},
  {"IPQUEUESZ", system_call::ipqueuesz},
  {"RAFTZ", system_call::raftz},
  {"ACTORZ", system_call::actorz},  // ours
  {"STATUSZ", system_call::statusz},  // ours
  {"LEADERZ", system_call::leaderz},  // ours
}};
constexpr std::array<named_call, 3> orders{{
  {"RELOAD", system_call::reload},
  {"KICK", system_call::kick},
  {"LDM", system_call::ldm},
}};
constexpr std::array<named_call, 7> about_accounts{{
  {"SUBSZ", system_call::subsz},
  {"CONNZ", system_call::connz},
  {"LEAFZ", system_call::leafz},
  {"JSZ", system_call::jsz},
  {"INFO", system_call::account_info},
  {"STATZ", system_call::account_statz},
  {"CONNS", system_call::account_conns},
}};

constexpr std::array<named_call, 4> about_claims{{
  {"UPDATE", system_call::claims_update},
  {"DELETE", system_call::claims_delete},
  {"LIST", system_call::claims_list},
  {"PACK", system_call::claims_pack},
}};

constexpr std::string_view claims_prefix = "$SYS.REQ.CLAIMS.";
constexpr std::string_view old_update_prefix = "$SYS.ACCOUNT.";
constexpr std::string_view update_suffix = "CLAIMS.UPDATE";
constexpr std::string_view lookup_suffix = "CLAIMS.LOOKUP";
constexpr std::string_view server_prefix = "$SYS.REQ.SERVER.";
constexpr std::string_view account_prefix = "$SYS.REQ.ACCOUNT.";
constexpr std::string_view user_prefix = "$SYS.REQ.USER.";
constexpr std::string_view debug_subject = "$SYS.DEBUG.SUBSCRIBERS";
constexpr std::string_view nsubs_subject = "$SYS.REQ.ACCOUNT.NSUBS";

system_call find(std::span<const named_call> list, std::string_view name) {
  for (const named_call& one : list)
    if (one.name == name) return one.call;
  return system_call::none;
}

system_subject of_server(std::string_view rest, std::string_view server_id) {
  if (rest == "PING") return {.call = system_call::statsz, .account = {}};
  const size_t dot = rest.find('.');
  if (dot == std::string_view::npos) return {};
  const std::string_view whom = rest.substr(0, dot), what = rest.substr(dot + 1);
  if (whom != "PING" && whom != server_id) return {};
  system_call call = find(pages, what);
  if (call == system_call::none && whom == server_id) call = find(orders, what);
  return {.call = call, .account = {}};
}

system_subject of_account(std::string_view rest) {
  const size_t dot = rest.find('.');
  if (dot == std::string_view::npos) return {};
  const std::string_view account = rest.substr(0, dot), what = rest.substr(dot + 1);
  if (account == "PING" && what == "STATZ") return {.call = system_call::account_statz, .account = {}};
  if (what == update_suffix)
    return {.call = system_call::claims_update, .account = account, .one_account = true};
  if (what == lookup_suffix)
    return {.call = system_call::claims_lookup, .account = account, .one_account = true};
  return {.call = find(about_accounts, what), .account = account, .one_account = true};
}

// -- options ---------------------------------------------------------------------------------------

/// Reads the body as nats-server's type for that call. A page's options are only checked here,
/// since the page reads them itself.
result<void> decode_request_body(system_call call, std::string_view body, request_options& out) {
  const auto read = [&](std::string_view go_name, auto&&... own) {
    return decode_options(body, go_name, own..., out.filter);
  };
  switch (call) {
    case system_call::statsz: return read("StatszEventOptions");
    case system_call::varz: return read("VarzEventOptions");
    case system_call::subsz: return read("SubszEventOptions", subsz_options{});
    case system_call::connz: return read("ConnzEventOptions", connz_options{});
    case system_call::routez: return read("RoutezEventOptions", routez_options{});
    case system_call::gatewayz: return read("GatewayzEventOptions", gatewayz_options{});
    case system_call::leafz: return read("LeafzEventOptions", leafz_options{});
    case system_call::accountz: return read("AccountzEventOptions", accountz_options{});
    case system_call::jsz: return read("JszEventOptions", jsz_options{});
    case system_call::healthz: return read("HealthzEventOptions", health_request{});
    case system_call::expvarz: return read("ExpvarzEventOptions");
    case system_call::ipqueuesz: return read("IpqueueszEventOptions", ipqueuesz_options{});
    case system_call::raftz: return read("RaftzEventOptions", raftz_options{});
    case system_call::account_info: return read("AccInfoEventOptions");
    case system_call::profilez:
      return read("ProfilezEventOptions", static_cast<profilez_options&>(out));
    case system_call::kick: return read("KickClientReq", static_cast<client_order_options&>(out));
    case system_call::ldm: return read("LDMClientReq", static_cast<client_order_options&>(out));
    case system_call::account_statz:
      return read("AccountStatzEventOptions", static_cast<accstatz_options&>(out));
    case system_call::account_nsubs: return read("accNumSubsReq", static_cast<nsubs_options&>(out));
    default: return read("EventFilterOptions");
  }
}

bool blank(std::string_view text) {
  return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

} // namespace

bool is_one_word(std::string_view subject) {
  return std::ranges::none_of(
    subject, [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == 0x7f; });
}

system_subject parse_system_subject(std::string_view subject, std::string_view server_id) {
  if (subject == debug_subject) return {.call = system_call::debug_subscribers, .account = {}};
  if (subject == nsubs_subject) return {.call = system_call::account_nsubs, .account = {}};
  if (subject.starts_with(server_prefix))
    return of_server(subject.substr(server_prefix.size()), server_id);
  if (subject.starts_with(account_prefix)) return of_account(subject.substr(account_prefix.size()));
  if (subject.starts_with(claims_prefix))
    return {.call = find(about_claims, subject.substr(claims_prefix.size())), .account = {}};
  if (subject.starts_with(old_update_prefix)) {
    const std::string_view rest = subject.substr(old_update_prefix.size());
    const size_t dot = rest.find('.');
    if (dot == std::string_view::npos || rest.substr(dot + 1) != update_suffix) return {};
    return {.call = system_call::claims_update, .account = rest.substr(0, dot), .one_account = true};
  }
  if (subject.starts_with(user_prefix)) {
    const std::string_view rest = subject.substr(user_prefix.size());
    const size_t dot = rest.find('.');
    if (dot != std::string_view::npos && rest.substr(dot + 1) == "INFO")
      return {.call = system_call::user_info, .account = rest.substr(0, dot), .one_account = true};
  }
  return {};
}

std::vector<std::string> system_filters(std::string_view server_id) {
  std::vector<std::string> all;
  const std::string server(server_prefix), account(account_prefix), id(server_id);
  all.push_back(server + "PING");
  for (const named_call& page : pages) {
    all.push_back(server + "PING." + std::string(page.name));
    all.push_back(server + id + "." + std::string(page.name));
  }
  for (const named_call& order : orders) all.push_back(server + id + "." + std::string(order.name));
  for (const named_call& what : about_accounts) all.push_back(account + "*." + std::string(what.name));
  all.emplace_back(nsubs_subject);
  all.push_back(std::string(user_prefix) + "*.INFO");
  all.emplace_back(debug_subject);
  return all;
}

std::vector<std::string> claims_filters(bool keeps_accounts) {
  std::vector<std::string> all;
  all.push_back(std::string(old_update_prefix) + "*." + std::string(update_suffix));
  all.push_back(std::string(account_prefix) + "*." + std::string(update_suffix));
  if (!keeps_accounts) return all;
  all.push_back(std::string(account_prefix) + "*." + std::string(lookup_suffix));
  for (const named_call& what : about_claims)
    all.push_back(std::string(claims_prefix) + std::string(what.name));
  return all;
}

bool applies_to(const request_filter& filter, const server_identity& server) {
  auto fits = [&](const std::string& wanted, const std::string& is) {
    if (wanted.empty()) return true;
    return filter.exact ? wanted == is : is.find(wanted) != std::string::npos;
  };
  if (!fits(filter.name, server.name) || !fits(filter.host, server.host)
      || !fits(filter.cluster, server.cluster))
    return false;
  auto has = [&](const std::string& tag) {
    return std::any_of(server.tags.begin(), server.tags.end(),
                       [&](const std::string& own) { return same_ignoring_case(own, tag); });
  };
  if (!std::all_of(filter.tags.begin(), filter.tags.end(), has)) return false;
  return filter.domain.empty() || filter.domain == server.domain;
}

result<request_options> parse_request_options(system_call call, std::string_view body) {
  request_options options;
  if (body.empty()) return options;
  if (body.size() > max_request_options_bytes)
    return error{errc::limit_exceeded, "request options of more than "
                                    + std::to_string(max_request_options_bytes) + " bytes"};
  if (blank(body)) return error{errc::malformed, "unexpected end of JSON input"};
  if (auto read = decode_request_body(call, body, options); !read) return read.error();
  return options;
}

std::string options_of_account(system_call call, std::string_view body, std::string_view account) {
  std::string options = "{}";
  if (!blank(body)) {
    json_reader reader;
    if (auto document = reader.read(body); document && document->is_object())
      options = simdjson::minify(*document);
  }
  options.pop_back();
  if (options.size() > 1) options += ',';
  // The last member of a name counts.
  options += call == system_call::connz ? "\"acc\":" : "\"account\":";
  append_json_string(options, account);
  if (call == system_call::subsz) options += ",\"subscriptions\":true";
  return options + '}';
}

std::string_view page_name(system_call call) {
  for (const named_call& page : pages)
    if (page.call == call) return page.name;
  return {};
}

} // namespace troupe
