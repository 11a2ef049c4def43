#include "actors/jetstream/operator/console_request.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/auth/request_guard.hpp"
#include "protocol/auth/nkey.hpp"
#include "protocol/base64.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/value.hpp"
#include "protocol/line_word.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t longest_console_subject = 1024;
constexpr std::array console_calls{
    api_call::account_info,   api_call::stream_names,   api_call::stream_list,
    api_call::stream_info,    api_call::stream_purge,   api_call::message_get,
    api_call::message_delete, api_call::consumer_names, api_call::consumer_list,
    api_call::consumer_info,  api_call::consumer_pause, api_call::consumer_reset,
    api_call::consumer_delete};

bool is_console_subject(std::string_view text) {
  return text.size() <= longest_console_subject && is_valid_subject(text) && is_line_word(text);
}

bool is_json_flag(const json_value& given) { return given.flag() || given.json() == "false"; }

error bad_console_member(std::string_view name) {
  return {errc::malformed, "the member " + go_quote(name.substr(0, 64)) + " is unknown or invalid"};
}

result<redrive_wishes> parse_console_redrive(const json_value& object) {
  redrive_wishes out;
  std::uint64_t only = 0;
  for (const auto& [name, given] : object.members()) {
    const std::string_view text = given.text();
    const bool is_subject = given.is_text() && (text.empty() || is_console_subject(text));
    const bool is_name = is_subject && (text.empty() || is_asset_name(text));
    if (name == "stream" && is_name) out.stream = text;
    else if (name == "origin" && is_name) out.origin = text;
    else if (name == "subject" && is_subject) out.subject = text;
    else if (name == "count" && given.is_number()) out.count = given.number();
    else if (name == "sequence" && given.number() > 0) only = given.number();
    else if (name == "next" && given.is_number()) out.first = stream_seq{given.number()};
    else if (name == "last" && given.is_number()) out.last = stream_seq{given.number()};
    else if (name == "dry_run" && is_json_flag(given)) out.is_dry_run = given.flag();
    else return bad_console_member(name);
  }
  if (out.stream.empty()) return error{errc::malformed, "a redrive needs a stream"};
  if (only != 0) out.first = out.last = stream_seq{only};
  return out;
}

result<console_request> parse_key_deletion(const json_value& object) {
  const std::string subject(object["subject"].text());
  const std::uint64_t revision = object["revision"].number();
  if (object.members().size() != 2 || revision == 0 || !subject.starts_with("$KV.")
      || !is_console_subject(subject) || !is_valid_literal_subject(subject))
    return error{errc::malformed, "delete_key needs the subject of one key, and its revision"};
  return console_request{.subject = subject, .revision = revision};
}

/// Such headers purge, schedule, trace, begin a batch, or speak for the server. A service may read
/// them in any letter case.
bool is_order_to_server(std::string_view name) {
  const std::string lower = lower_case(name);
  for (const std::string_view prefix : {"troupe-", "nmqtt-", "nats-batch-"})
    if (lower.starts_with(prefix)) return true;
  return lower.starts_with("nats-")
         && !(name.starts_with("Nats-")
              && are_plain_headers(header_builder().add(name, "").finish()));
}

/// No error quotes a value, which may be a secret.
result<std::string> parse_console_headers(const json_value& object) {
  if (!object.exists() || !object.json().starts_with('{')) return bad_console_member("headers");
  const auto members = object.members();
  header_builder block;
  for (const auto& [name, given] : members) {
    const auto refuse = [name](std::string_view why) {
      return error{errc::malformed,
                   "the header " + go_quote(name.substr(0, 64)) + std::string(why)};
    };
    const auto is_of_name = [](char c) { return c > ' ' && c < '\x7f' && c != ':'; };
    const auto is_control = [](unsigned char c) { return c < ' ' && c != '\t'; };
    if (name.empty() || !std::ranges::all_of(name, is_of_name))
      return refuse(" needs a name of printable ASCII, without blanks or colons");
    if (!given.is_text() || std::ranges::any_of(given.text(), is_control))
      return refuse(" needs one line of text as its value");
    if (is_order_to_server(name)) return refuse(" is an order to the server: use a NATS client");
    block.add(name, given.text());
  }
  return members.empty() ? std::string() : block.finish();
}

result<console_request> parse_console_publish(const json_value& object) {
  console_publish out;
  for (const auto& [name, given] : object.members()) {
    if (name == "headers") {
      auto block = parse_console_headers(given);
      if (!block) return block.error();
      out.headers = std::move(*block);
    } else if (name == "data" && given.is_text()) {
      auto data = base64_decode(given.text());
      if (!data) return error{errc::malformed, "the data of a publish has to be base64"};
      out.data = std::move(*data);
    } else if (name == "subject" && given.is_text()) out.subject = given.text();
    else if (name == "jetstream" && is_json_flag(given)) out.awaits_stream = given.flag();
    else return bad_console_member(name);
  }
  if (!is_console_subject(out.subject) || !is_valid_literal_subject(out.subject))
    return error{errc::malformed,
                 "a publish needs a subject of up to 1024 bytes, without blanks or wildcards"};
  return console_request{.subject = out.subject, .publish = out};
}

/// Only a real id is taken, since `PING` in its place would address all servers.
result<console_request> parse_console_kick(const json_value& object) {
  const console_kick out{std::string(object["server_id"].text()), object["cid"].number()};
  if (object.members().size() != 2 || out.cid == 0 || !is_nkey_id(out.server_id, nkey_role::server))
    return error{errc::malformed, "close_client needs a server_id, and the cid of its client"};
  return console_request{.close_client = out};
}

} // namespace

result<console_request> parse_console_request(std::string_view json) {
  json_reader reader;
  const auto members = json_value::read(reader, json).members();
  console_request out;
  for (const auto& [name, given] : members) {
    if (name == "delete_key" && members.size() == 1) return parse_key_deletion(given);
    if (name == "publish" && members.size() == 1) return parse_console_publish(given);
    if (name == "close_client" && members.size() == 1) return parse_console_kick(given);
    if (name == "redrive" && members.size() == 1) {
      auto wishes = parse_console_redrive(given);
      if (!wishes) return wishes.error();
      out.redrive = std::move(*wishes);
      return out;
    }
    if ((name != "subject" && name != "body") || !given.is_text()) return bad_console_member(name);
    (name == "subject" ? out.subject : out.body) = given.text();
  }
  if (out.subject.empty())
    return error{
        errc::malformed,
        "expected a JSON object with subject, publish, close_client, redrive or delete_key"};
  const api_subject what = parse_api_subject(out.subject);
  if (!is_console_subject(out.subject) || !is_valid_literal_subject(out.subject)
      || !what.domain.empty() || std::ranges::count(console_calls, what.call) == 0)
    return error{errc::malformed, "the console does not make this call"};
  return out;
}

} // namespace troupe::jetstream
