#include "actors/jetstream/migrate/foreign_documents.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "protocol/base64.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

using json_element = simdjson::dom::element;

/// As in a restore: sums of sequences and times cannot overflow.
constexpr std::uint64_t highest_foreign_number = std::uint64_t{1} << 62;

/// Zero or empty if it is missing.
template <class T>
T member_at(json_element of, std::string_view pointer) {
  T out{};
  return of.at_pointer(pointer).get(out) == simdjson::SUCCESS ? out : T{};
}

std::string text_at(json_element of, std::string_view pointer) {
  return std::string(member_at<std::string_view>(of, pointer));
}

std::uint64_t number_at(json_element of, std::string_view pointer) {
  return std::min(member_at<std::uint64_t>(of, pointer), highest_foreign_number);
}

std::int64_t time_at(json_element of, std::string_view pointer) {
  const auto time = parse_api_time(text_at(of, pointer));
  return time ? std::clamp<std::int64_t>(time->unix_ns(), 0, highest_foreign_number) : 0;
}

bool has_member(json_element of, std::string_view pointer) {
  return of.at_pointer(pointer).error() == simdjson::SUCCESS;
}

std::string json_at(json_element of, std::string_view pointer) {
  json_element found;
  return of.at_pointer(pointer).get(found) == simdjson::SUCCESS ? simdjson::minify(found) : "";
}

std::vector<json_element> list_at(json_element of, std::string_view pointer) {
  std::vector<json_element> out;
  simdjson::dom::array all;
  if (of.at_pointer(pointer).get(all) == simdjson::SUCCESS)
    for (const json_element one : all)
      out.push_back(one);
  return out;
}

result<json_element> read_foreign_answer(json_reader& reader, std::string_view json) {
  auto root = reader.read(json);
  if (!root) return error{errc::malformed, "the answer is no JSON: " + root.error().context};
  if (!has_member(*root, "/error")) return root;
  const auto code = static_cast<api_errc>(number_at(*root, "/error/err_code") & 0xffff);
  const bool is_missing = code == api_errc::stream_not_found || code == api_errc::consumer_not_found
                          || code == api_errc::no_message_found;
  return error{is_missing ? errc::not_found : errc::unavailable,
               text_at(*root, "/error/description")};
}

foreign_state state_of(json_element info) {
  foreign_state out{number_at(info, "/state/messages"),
                    number_at(info, "/state/bytes"),
                    number_at(info, "/state/first_seq"),
                    number_at(info, "/state/last_seq"),
                    time_at(info, "/state/last_ts"),
                    0,
                    {}};
  if (out.messages == 0) out.first = out.last + 1;
  const std::uint64_t range = out.last + 1 - std::min(out.first, out.last + 1);
  out.gaps = range - std::min(range, out.messages);
  for (const json_element one : list_at(info, "/state/deleted"))
    out.deleted.push_back(number_at(one, ""));
  return out;
}

void add_origins(foreign_stream& to, json_element info) {
  const auto is_idle = [](json_element origin) {
    return member_at<std::int64_t>(origin, "/active") < 0 || has_member(origin, "/error");
  };
  if (json_element mirror; info.at_pointer("/mirror").get(mirror) == simdjson::SUCCESS)
    to.has_idle_origin = is_idle(mirror);
  for (const json_element origin : list_at(info, "/sources")) {
    to.has_idle_origin = to.has_idle_origin || is_idle(origin);
    stream_source source;
    source.name = text_at(origin, "/name");
    source.filter_subject = text_at(origin, "/filter_subject");
    for (const json_element one : list_at(origin, "/subject_transforms"))
      source.subject_transforms.push_back({text_at(one, "/src"), text_at(one, "/dest")});
    if (has_member(origin, "/external")) source.external = {text_at(origin, "/external/api"), {}};
    const std::uint64_t sequence = number_at(origin, "/seq");
    for (const stream_source& configured : to.config.sources) {
      source.consumer = configured.consumer; // the info does not show it
      if (to.tells_positions && source_key(source) == source_key(configured))
        to.positions.push_back({source_key(source), sequence});
    }
  }
}

result<foreign_consumer> consumer_of(json_element info) {
  foreign_consumer out;
  out.name = text_at(info, "/name");
  auto config = read_consumer_config(json_at(info, "/config"));
  if (!config)
    return error{errc::malformed, "consumer " + go_quote(out.name) + ": " + config.error().context};
  out.config = std::move(*config);
  out.created = time_at(info, "/created");
  out.summary = {
      {number_at(info, "/delivered/consumer_seq"), number_at(info, "/delivered/stream_seq")},
      {number_at(info, "/ack_floor/consumer_seq"), number_at(info, "/ack_floor/stream_seq")},
      number_at(info, "/num_ack_pending")};
  out.is_paused = member_at<bool>(info, "/paused");
  return out;
}

} // namespace

bool is_release_at_least(std::string_view version, std::uint64_t major, std::uint64_t minor) {
  const auto number = [&](std::size_t at) { return parse_sequence_text(token_at(version, at)); };
  return std::pair{number(1), number(2)} >= std::pair{major, minor};
}

result<void> read_foreign_success(std::string_view json) {
  json_reader reader;
  if (const auto root = read_foreign_answer(reader, json); !root) return root.error();
  return {};
}

result<foreign_stream> read_foreign_stream(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  if (!root) return root.error();
  auto config = read_stream_config(json_at(*root, "/config"));
  if (!config) return error{errc::malformed, "its configuration: " + config.error().context};
  foreign_stream out;
  out.config = std::move(*config);
  out.created = time_at(*root, "/created");
  out.state = state_of(*root);
  out.tells_positions = is_release_at_least(text_at(*root, "/config/metadata/_nats.ver"), 2, 15);
  add_origins(out, *root);
  out.has_group = has_member(*root, "/cluster/raft_group") && has_member(*root, "/cluster/leader");
  out.is_growing = has_member(*root, "/cluster/desired");
  return out;
}

result<foreign_page<std::string>> read_foreign_names(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  if (!root) return root.error();
  foreign_page<std::string> out{{}, number_at(*root, "/total")};
  for (const json_element one : list_at(*root, "/streams"))
    out.items.push_back(text_at(one, ""));
  return out;
}

result<foreign_consumer> read_foreign_consumer(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  return root ? consumer_of(*root) : root.error();
}

result<foreign_page<foreign_consumer>> read_foreign_consumers(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  if (!root) return root.error();
  if (const auto missing = list_at(*root, "/missing"); !missing.empty())
    return error{errc::unavailable,
                 "consumer " + go_quote(text_at(missing.front(), "")) + " does not answer"};
  foreign_page<foreign_consumer> out{{}, number_at(*root, "/total")};
  for (const json_element one : list_at(*root, "/consumers")) {
    auto consumer = consumer_of(one);
    if (!consumer) return consumer.error();
    out.items.push_back(std::move(*consumer));
  }
  return out;
}

result<foreign_message> read_foreign_message(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  if (!root) return root.error();
  auto headers = base64_decode(member_at<std::string_view>(*root, "/message/hdrs"));
  auto body = base64_decode(member_at<std::string_view>(*root, "/message/data"));
  foreign_message out{number_at(*root, "/message/seq"),
                      time_at(*root, "/message/time"),
                      text_at(*root, "/message/subject"),
                      {},
                      {}};
  if (!headers || !body || out.sequence == 0 || !is_sendable_subject(out.subject)
      || std::max(out.subject.size(), headers->size()) > UINT16_MAX)
    return error{errc::malformed, "message " + std::to_string(out.sequence) + " cannot be stored"};
  out.headers = std::move(*headers);
  out.body = std::move(*body);
  return out;
}

result<foreign_server> read_foreign_server(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  if (!root) return root.error();
  return foreign_server{text_at(*root, "/server/name"), text_at(*root, "/server/ver"),
                        number_at(*root, "/data/connections"), number_at(*root, "/data/leafnodes"),
                        list_at(*root, "/data/gateway/gateways").size()};
}

result<std::vector<std::string>> read_foreign_accounts(std::string_view json) {
  json_reader reader;
  const auto root = read_foreign_answer(reader, json);
  if (!root) return root.error();
  std::vector<std::string> out;
  for (const json_element one : list_at(*root, "/data/account_details"))
    out.push_back(text_at(one, "/id"));
  return out;
}

std::optional<std::uint64_t> read_refused_last(std::string_view json) {
  constexpr std::string_view lead = "wrong last sequence: ";
  const auto refusal = read_foreign_success(json);
  if (refusal || !refusal.error().context.starts_with(lead)) return std::nullopt;
  const std::string& text = refusal.error().context;
  std::uint64_t last = 0;
  std::from_chars(text.data() + lead.size(), text.data() + text.size(), last);
  return last;
}

result<void> read_vain_deletion(std::string_view json) {
  result<void> answer = read_foreign_success(json);
  // A deletion that is not permitted has the same code as the first one.
  if (answer || answer.error().context == "no message found"
      || answer.error().context == "sequence 0 not found")
    return {};
  return answer;
}

std::string foreign_call_headers(std::string_view account, std::string_view server,
                                 std::string_view cluster, std::string_view client_headers) {
  std::string caller;
  json_writer w{caller};
  w.begin_object();
  w.member("acc", account);
  w.member("server", server);
  w.member("cluster", cluster);
  w.end_object();
  header_builder out;
  out.add("Nats-Request-Info", caller);
  for (const std::string_view key :
       {std::string_view("Nats-Required-Api-Level"), stream_identity_header})
    if (const auto value = find_header(client_headers, key)) out.add(key, *value);
  return out.finish();
}

} // namespace troupe::jetstream
