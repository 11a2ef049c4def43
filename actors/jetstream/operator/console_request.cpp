#include "actors/jetstream/operator/console_request.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/value.hpp"
#include "protocol/line_word.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t longest_console_subject = 1024;
constexpr std::array console_calls{
    api_call::account_info,   api_call::stream_names,   api_call::stream_list,
    api_call::stream_info,    api_call::stream_purge,   api_call::message_get,
    api_call::message_delete, api_call::consumer_names, api_call::consumer_list,
    api_call::consumer_info,  api_call::consumer_pause};

bool is_console_subject(std::string_view text) {
  return text.size() <= longest_console_subject && is_valid_subject(text) && is_line_word(text);
}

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
    else if (name == "dry_run" && (given.flag() || given.json() == "false"))
      out.is_dry_run = given.flag();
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

} // namespace

result<console_request> parse_console_request(std::string_view json) {
  json_reader reader;
  const auto members = json_value::read(reader, json).members();
  console_request out;
  for (const auto& [name, given] : members) {
    if (name == "delete_key" && members.size() == 1) return parse_key_deletion(given);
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
    return error{errc::malformed, "expected a JSON object with subject, redrive or delete_key"};
  const api_subject what = parse_api_subject(out.subject);
  if (!is_console_subject(out.subject) || !is_valid_literal_subject(out.subject)
      || !what.domain.empty() || std::ranges::count(console_calls, what.call) == 0)
    return error{errc::malformed, "the console does not make this call"};
  return out;
}

} // namespace troupe::jetstream
