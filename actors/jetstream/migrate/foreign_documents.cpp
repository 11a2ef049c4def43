#include "actors/jetstream/migrate/foreign_documents.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "protocol/base64.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

/// As in a restore: sums of sequences and times cannot overflow.
constexpr std::uint64_t highest_foreign_number = std::uint64_t{1} << 62;

std::uint64_t bounded_number(json_value of) {
  return std::min(of.number(), highest_foreign_number);
}

std::int64_t bounded_time(json_value of) {
  const auto time = parse_api_time(of.text());
  return time ? std::clamp<std::int64_t>(time->unix_ns(), 0, highest_foreign_number) : 0;
}

foreign_state state_of(const json_value& info) {
  foreign_state out{bounded_number(info.at("/state/messages")),
                    bounded_number(info.at("/state/bytes")),
                    bounded_number(info.at("/state/first_seq")),
                    bounded_number(info.at("/state/last_seq")),
                    bounded_time(info.at("/state/last_ts")),
                    0,
                    {}};
  if (out.messages == 0) out.first = out.last + 1;
  const std::uint64_t range = out.last + 1 - std::min(out.first, out.last + 1);
  out.gaps = range - std::min(range, out.messages);
  for (const json_value one : info.at("/state/deleted").items())
    out.deleted.push_back(bounded_number(one));
  return out;
}

void add_origins(foreign_stream& to, const json_value& info) {
  const auto is_idle = [](json_value origin) {
    return origin["active"].signed_number() < 0 || refusal_in(origin);
  };
  if (info["mirror"].exists()) to.has_idle_origin = is_idle(info["mirror"]);
  for (const json_value origin : info["sources"].items()) {
    to.has_idle_origin = to.has_idle_origin || is_idle(origin);
    stream_source source;
    source.name = origin["name"].text();
    source.filter_subject = origin["filter_subject"].text();
    for (const json_value one : origin["subject_transforms"].items())
      source.subject_transforms.push_back(
          {std::string(one["src"].text()), std::string(one["dest"].text())});
    if (origin["external"].exists())
      source.external = {std::string(origin.at("/external/api").text()), {}};
    const std::uint64_t sequence = bounded_number(origin["seq"]);
    for (const stream_source& configured : to.config.sources) {
      source.consumer = configured.consumer; // the info does not show it
      if (to.tells_positions && source_key(source) == source_key(configured))
        to.positions.push_back({source_key(source), sequence});
    }
  }
}

result<foreign_consumer> consumer_of(const json_value& info) {
  foreign_consumer out;
  out.name = info["name"].text();
  auto config = read_consumer_config(info["config"].json());
  if (!config)
    return error{errc::malformed, "consumer " + go_quote(out.name) + ": " + config.error().context};
  out.config = std::move(*config);
  out.created = bounded_time(info["created"]);
  out.summary = {{bounded_number(info.at("/delivered/consumer_seq")),
                  bounded_number(info.at("/delivered/stream_seq"))},
                 {bounded_number(info.at("/ack_floor/consumer_seq")),
                  bounded_number(info.at("/ack_floor/stream_seq"))},
                 bounded_number(info["num_ack_pending"])};
  out.summary.redelivered = info["num_redelivered"].number();
  out.undelivered = info["num_pending"].number();
  out.is_paused = info["paused"].flag();
  return out;
}

} // namespace

bool is_release_at_least(std::string_view version, std::uint64_t major, std::uint64_t minor) {
  const auto number = [&](std::size_t at) { return parse_sequence_text(token_at(version, at)); };
  return std::pair{number(1), number(2)} >= std::pair{major, minor};
}

result<foreign_stream> read_foreign_stream(std::string_view json) {
  const api_response root(json);
  if (const auto ok = root.outcome(); !ok) return ok.error();
  auto config = read_stream_config(root["config"].json());
  if (!config) return error{errc::malformed, "its configuration: " + config.error().context};
  foreign_stream out;
  out.config = std::move(*config);
  out.created = bounded_time(root["created"]);
  out.state = state_of(root);
  out.tells_positions = is_release_at_least(root.at("/config/metadata/_nats.ver").text(), 2, 15);
  add_origins(out, root);
  out.has_group = root.at("/cluster/raft_group").exists() && root.at("/cluster/leader").exists();
  out.is_growing = root.at("/cluster/desired").exists();
  return out;
}

result<foreign_consumer> read_foreign_consumer(std::string_view json) {
  const api_response root(json);
  if (const auto ok = root.outcome(); !ok) return ok.error();
  return consumer_of(root);
}

result<std::vector<foreign_consumer>> read_foreign_consumers(const page_source& pages) {
  std::vector<foreign_consumer> out;
  const auto ok = for_each_listed(pages, [&out](json_value one) -> result<void> {
    auto consumer = consumer_of(one);
    if (!consumer) return consumer.error();
    out.push_back(std::move(*consumer));
    return {};
  });
  if (!ok) return ok.error();
  return out;
}

result<foreign_message> read_foreign_message(std::string_view json) {
  const api_response root(json);
  if (const auto ok = root.outcome(); !ok) return ok.error();
  auto headers = base64_decode(root.at("/message/hdrs").text());
  auto body = base64_decode(root.at("/message/data").text());
  foreign_message out{bounded_number(root.at("/message/seq")),
                      bounded_time(root.at("/message/time")),
                      std::string(root.at("/message/subject").text()),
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
  const api_response root(json);
  if (const auto ok = root.outcome(); !ok) return ok.error();
  return foreign_server{
      std::string(root.at("/server/name").text()), std::string(root.at("/server/ver").text()),
      bounded_number(root.at("/data/connections")), bounded_number(root.at("/data/leafnodes")),
      root.at("/data/gateway/gateways").items().size()};
}

result<std::vector<std::string>> read_foreign_routes(std::string_view json) {
  const api_response root(json);
  if (const auto ok = root.outcome(); !ok) return ok.error();
  std::set<std::string> ids;
  for (const json_value one : root.at("/data/routes").items())
    ids.emplace(one["remote_id"].text());
  return std::vector<std::string>(ids.begin(), ids.end());
}

result<std::vector<std::string>> read_foreign_accounts(std::string_view json) {
  const api_response root(json);
  if (const auto ok = root.outcome(); !ok) return ok.error();
  std::vector<std::string> out;
  for (const json_value one : root.at("/data/account_details").items())
    out.emplace_back(one["id"].text());
  return out;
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
