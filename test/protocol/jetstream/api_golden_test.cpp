// Requests that nats-server answered, answered by protocol/jetstream: byte for byte the same.
// `record_api.py` writes the records.
#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/jetstream/account_info.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/consumer_info.hpp"
#include "protocol/jetstream/consumer_requests.hpp"
#include "protocol/jetstream/consumer_rules.hpp"
#include "protocol/jetstream/direct_get.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "protocol/jetstream/pub_ack.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/jetstream/pull_request.hpp"
#include "protocol/jetstream/stream_info.hpp"
#include "protocol/jetstream/stream_requests.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"

namespace troupe {
namespace {

constexpr int api_level = 5;
const api_time recorded_time = api_time::at(946'684'800'000'000'000); // 2000-01-01
constexpr auto strict = unknown_fields::refused;

/// A header block as it stands in the records.
std::string on_one_line(std::string headers) {
  for (size_t at = headers.find("\r\n"); at != std::string::npos; at = headers.find("\r\n"))
    headers.replace(at, 2, "|");
  return headers;
}

/// A server without disk and clock.
class model_server {
public:
  explicit model_server(std::string version) : version_(std::move(version)) {}

  /// Nothing for requests that are about messages.
  std::optional<std::string> answer(std::string_view subject, std::string_view body) {
    if (!subject.starts_with('$')) return publish(subject, body);
    const api_subject asked = parse_api_subject(subject);
    switch (asked.call) {
    case api_call::unknown:
      return error_response(asked.call, make_api_error(api_errc::bad_request));
    case api_call::account_info: {
      jetstream_account_info info;
      info.api.level = api_level;
      return account_info_response(info);
    }
    case api_call::direct_get:
      return get_directly(asked, body);
    case api_call::stream_create:
      return create_stream(asked, body);
    case api_call::stream_update:
      return update_stream(asked, body);
    case api_call::stream_names:
      return list_streams<stream_names_request>(asked, body);
    case api_call::stream_list:
      return list_streams<stream_list_request>(asked, body);
    case api_call::consumer_create:
    case api_call::consumer_durable_create:
      return create_consumer(asked, body);
    default:
      return asked.consumer.empty() ? about_stream(asked, body) : about_consumer(asked, body);
    }
  }

private:
  struct stream {
    stream_config config;
    std::map<std::string, consumer_config> consumers;
  };

  stream* find(std::string_view name) {
    const auto found = streams_.find(std::string{name});
    return found == streams_.end() ? nullptr : &found->second;
  }

  stream_rules_context rules(bool pedantic) {
    stream_rules_context context;
    context.memory.server_limit = context.file.server_limit = int64_t{1} << 50;
    context.pedantic = pedantic;
    context.find_stream = [this](std::string_view name) {
      const stream* const found = find(name);
      return found == nullptr ? nullptr : &found->config;
    };
    return context;
  }

  bool overlaps_another(const stream_config& config) {
    return std::any_of(streams_.begin(), streams_.end(), [&](const auto& other) {
      return other.first != config.name
             && subjects_overlap(config.subjects, other.second.config.subjects);
    });
  }

  static stream_source_info info_of(const stream_source& source) {
    return {source.name,
            source.external,
            0,
            std::chrono::nanoseconds{-1},
            std::nullopt,
            source.filter_subject,
            source.subject_transforms};
  }

  stream_info info_of(const stream& s, bool with_server = true) const {
    stream_info info;
    info.config = s.config;
    if (with_server) add_server_metadata(info.config.metadata, version_, api_level);
    info.created = info.ts = recorded_time;
    info.state.first_seq = s.config.first_seq;
    info.state.last_seq = s.config.first_seq == 0 ? 0 : s.config.first_seq - 1;
    info.state.consumer_count = static_cast<int64_t>(s.consumers.size());
    if (s.config.mirror) info.mirror = info_of(*s.config.mirror);
    for (const stream_source& source : s.config.sources)
      info.sources.push_back(info_of(source));
    return info;
  }

  std::string create_stream(const api_subject& asked, std::string_view body) {
    const auto refuse = [&](const api_error& e) { return error_response(asked.call, e); };
    stream_config_request request;
    if (const auto e = read_request(body, strict, request)) return refuse(*e);
    if (const auto e = check_stream_create(asked.stream, request.config, rules(request.pedantic)))
      return refuse(*e);
    const stream* const existing = find(asked.stream);
    if (existing == nullptr && overlaps_another(request.config)) {
      return refuse(make_api_error(api_errc::stream_subject_overlap));
    }
    stream& s = streams_[request.config.name];
    s.config = request.config;
    return stream_create_response(info_of(s));
  }

  std::string update_stream(const api_subject& asked, std::string_view body) {
    const auto refuse = [&](const api_error& e) { return error_response(asked.call, e); };
    stream_config_request request;
    if (const auto e = read_request(body, strict, request)) return refuse(*e);
    stream* const existing = find(asked.stream);
    const stream_config* const old = existing == nullptr ? nullptr : &existing->config;
    if (const auto e =
            check_stream_update(asked.stream, request.config, old, rules(request.pedantic)))
      return refuse(*e);
    if (overlaps_another(request.config))
      return refuse(make_api_error(api_errc::stream_subject_overlap));
    existing->config = request.config;
    return stream_update_response(info_of(*existing));
  }

  template <class Request>
  std::string list_streams(const api_subject& asked, std::string_view body) {
    Request request;
    if (const auto e = read_request(body, strict, request)) return error_response(asked.call, *e);
    std::vector<std::string> names;
    std::vector<stream_info> infos;
    const std::vector<std::string> filter{request.subject};
    for (const auto& [name, s] : streams_) {
      if (!request.subject.empty() && !subjects_overlap(filter, s.config.subjects)) continue;
      names.push_back(name);
      infos.push_back(info_of(s, false));
    }
    const auto total = static_cast<int64_t>(names.size());
    const int64_t offset = std::min(request.page.offset, total);
    if (asked.call == api_call::stream_list) {
      return stream_list_response(std::span{infos}.subspan(static_cast<size_t>(offset)),
                                  {total, offset, infos_per_page});
    }
    return stream_names_response(std::span{names}.subspan(static_cast<size_t>(offset)),
                                 {total, offset, names_per_page});
  }

  template <class Request>
  std::optional<api_error> read(std::string_view body) {
    Request request;
    return read_request(body, strict, request);
  }

  std::optional<api_error> check_body(const api_subject& asked, std::string_view body) {
    switch (asked.call) {
    case api_call::stream_info:
      return read<stream_info_request>(body);
    case api_call::stream_purge:
      return read<stream_purge_request>(body);
    case api_call::message_get:
      return read<message_get_request>(body);
    case api_call::message_delete:
      return read<message_delete_request>(body);
    case api_call::consumer_names:
    case api_call::consumer_list:
      return read<consumer_list_request>(body);
    case api_call::consumer_pause:
      return read<consumer_pause_request>(body);
    case api_call::consumer_unpin: {
      consumer_unpin_request request;
      return read_request(body, request);
    }
    case api_call::consumer_reset: {
      consumer_reset_request request;
      return read_request(body, request);
    }
    default:
      return check_empty_request(body);
    }
  }

  std::optional<std::string> about_stream(const api_subject& asked, std::string_view body) {
    if (const auto e = check_body(asked, body)) return error_response(asked.call, *e);
    stream* const s = find(asked.stream);
    if (s == nullptr) return error_response(asked.call, make_api_error(api_errc::stream_not_found));
    switch (asked.call) {
    case api_call::stream_info: {
      stream_info info = info_of(*s);
      info.cluster.emplace().leader = "golden"; // the server's name
      return stream_info_response(info);
    }
    case api_call::stream_delete:
      streams_.erase(std::string{asked.stream});
      return success_response(asked.call);
    case api_call::stream_purge:
      if (s->config.sealed)
        return error_response(asked.call, make_api_error(api_errc::stream_sealed));
      return stream_purge_response(0);
    case api_call::message_get: {
      message_get_request request;
      CHECK(!read_request(body, strict, request));
      const std::optional<stored_message> message =
          asked.stream == "P" ? load(request) : std::nullopt;
      if (message) return message_get_response(*message);
      return error_response(asked.call, make_api_error(api_errc::no_message_found));
    }
    case api_call::consumer_names:
    case api_call::consumer_list:
      return list_consumers(asked, body, *s);
    default:
      return std::nullopt;
    }
  }

  std::string list_consumers(const api_subject& asked, std::string_view body, const stream& s) {
    consumer_list_request request;
    CHECK(!read_request(body, strict, request));
    std::vector<std::string> names;
    std::vector<std::string> infos;
    for (const auto& [name, config] : s.consumers) {
      names.push_back(name);
      infos.push_back(to_json(info_of(s, config, false)));
    }
    const auto total = static_cast<int64_t>(names.size());
    const int64_t offset = std::min(request.page.offset, total);
    if (asked.call == api_call::consumer_list) {
      return consumer_list_response(std::span{infos}.subspan(static_cast<size_t>(offset)),
                                    {total, offset, infos_per_page});
    }
    return consumer_names_response(std::span{names}.subspan(static_cast<size_t>(offset)),
                                   {total, offset, names_per_page});
  }

  consumer_info info_of(const stream& s, const consumer_config& config,
                        bool with_server = true) const {
    consumer_info info;
    info.stream_name = s.config.name;
    info.name = config.is_durable() ? config.durable_name : config.name;
    if (info.name.empty()) info.name = "RANDOM";
    info.created = info.ts = recorded_time;
    info.config = config;
    if (with_server) add_server_metadata(info.config.metadata, version_, api_level);
    info.delivered.stream_seq = config.opt_start_seq == 0 ? 0 : config.opt_start_seq - 1;
    info.ack_floor.stream_seq = info.delivered.stream_seq;
    if (config.pause_until) {
      info.paused = true;
      info.pause_remaining = std::chrono::nanoseconds{1};
    }
    if (!config.priority_groups.empty())
      info.priority_groups.push_back({config.priority_groups[0], {}, {}});
    return info;
  }

  std::string create_consumer(const api_subject& asked, std::string_view body) {
    const auto refuse = [&](const api_error& e) { return error_response(asked.call, e); };
    create_consumer_request request;
    if (const auto e = read_request(body, strict, request)) return refuse(*e);
    if (const auto e = check_consumer_request(asked, request, false)) return refuse(*e);
    stream* const s = find(asked.stream);
    if (s == nullptr) return refuse(make_api_error(api_errc::stream_not_found));
    consumer_config& config = request.config;
    consumer_rules_context context;
    context.pedantic = request.pedantic;
    const auto existing = s->consumers.find(config.name);
    if (existing != s->consumers.end()) config.pause_until = existing->second.pause_until;
    if (const auto e = check_consumer_config(config, s->config, context)) return refuse(*e);
    std::vector<consumer_beside> others;
    for (const auto& [name, other] : s->consumers)
      others.push_back({name, &other});
    const auto e = existing == s->consumers.end()
                       ? check_new_consumer(config, request.action, s->config, others, context)
                       : check_consumer_update(existing->second, config, request.action, s->config,
                                               others, false);
    if (e) return refuse(*e);
    s->consumers[config.name] = config;
    return consumer_response(asked.call, info_of(*s, config));
  }

  std::optional<std::string> about_consumer(const api_subject& asked, std::string_view body) {
    if (asked.call == api_call::consumer_next) return pull(asked, body);
    if (const auto e = check_body(asked, body)) return error_response(asked.call, *e);
    stream* const s = find(asked.stream);
    if (s == nullptr) return error_response(asked.call, make_api_error(api_errc::stream_not_found));
    const auto found = s->consumers.find(std::string{asked.consumer});
    if (found == s->consumers.end())
      return error_response(asked.call, make_api_error(api_errc::consumer_not_found));
    switch (asked.call) {
    case api_call::consumer_info:
      return consumer_response(asked.call, info_of(*s, found->second));
    case api_call::consumer_delete:
      s->consumers.erase(found);
      return success_response(asked.call);
    case api_call::consumer_pause: {
      consumer_pause_request request;
      CHECK(!read_request(body, strict, request));
      const api_time until = request.pause_until.utc();
      found->second.pause_until = until.is_zero() ? std::nullopt : std::optional{until};
      return consumer_pause_response(until, std::chrono::nanoseconds{until.is_zero() ? 0 : 1});
    }
    case api_call::consumer_unpin:
      return error_response(asked.call, make_api_error(api_errc::consumer_invalid_priority_group));
    case api_call::consumer_reset:
      return consumer_reset_response(info_of(*s, found->second), 1);
    default:
      return std::nullopt;
    }
  }

  /// A message to the only subject of the stream P, checked in the Go server's order.
  std::optional<std::string> publish(std::string_view subject, std::string_view body) {
    std::string block{body.substr(0, body.find("||") + 2)};
    if (!block.starts_with("NATS/1.0|")) block.clear();
    for (size_t at = block.find('|'); at != std::string::npos; at = block.find('|'))
      block.replace(at, 1, "\r\n");
    const publish_headers h = read_publish_headers(block);
    const pub_ack_writer acks{find("P")->config.name, {}};
    std::string out;
    if (const auto e = check_message(h)) {
      acks.refused(out, *e);
    } else if (const auto seen = msg_ids_.find(std::string{h.msg_id});
               !h.msg_id.empty() && seen != msg_ids_.end()) {
      acks.duplicate(out, seen->second);
    } else if (const auto late = check_late(h)) {
      acks.refused(out, *late);
    } else {
      acks.stored(out, ++last_seq_);
      messages_.push_back(
          {block, std::string{block.empty() ? body : body.substr(body.find("||") + 2)}});
      last_msg_id_ = h.msg_id;
      if (!h.msg_id.empty()) msg_ids_[last_msg_id_] = last_seq_;
    }
    CHECK(subject == "p");
    return out;
  }

  /// A message of the stream P.
  std::optional<stored_message> load(const message_get_request& request) const {
    if (!request.last_by_subj.empty() && request.last_by_subj != "p") return std::nullopt;
    const uint64_t seq = request.last_by_subj.empty() ? request.seq : last_seq_;
    if (seq == 0 || seq > messages_.size()) return std::nullopt;
    const auto& [headers, data] = messages_[seq - 1];
    return stored_message{"p", seq, request.no_hdr ? std::string_view{} : headers, data,
                          recorded_time};
  }

  std::string get_directly(const api_subject& asked, std::string_view body) const {
    message_get_request request;
    const auto refusal = asked.rest.empty() ? read_direct_get(body, request)
                                            : read_direct_get(asked.rest, body, request);
    if (refusal) return on_one_line(status_headers({refusal->status, refusal->description}));
    const std::optional<stored_message> message = load(request);
    if (!message) return on_one_line(status_headers({404, "Message Not Found"}));
    if (request.no_hdr) return std::string{message->data};
    std::string headers;
    write_direct_get_headers(headers, "P", *message);
    return on_one_line(headers) + std::string{message->data};
  }

  std::optional<api_error> check_message(const publish_headers& h) const {
    const api_error wrong_seq =
        make_api_error(api_errc::stream_wrong_last_sequence, std::to_string(last_seq_));
    const bool has_ttl =
        h.ttl.what == message_ttl::kind::seconds || h.ttl.what == message_ttl::kind::never;
    if (!h.increment.empty()) return make_api_error(api_errc::message_incr_disabled);
    if (!h.expected_stream.empty() && h.expected_stream != "P")
      return make_api_error(api_errc::stream_not_match);
    if (has_ttl) return make_api_error(api_errc::message_ttl_disabled);
    if (h.expected_last_subject_seq && *h.expected_last_subject_seq != last_seq_) return wrong_seq;
    if (!h.expected_last_subject_seq && !h.expected_subject.empty()) {
      return make_api_error(api_errc::stream_expected_last_seq_per_subject_invalid);
    }
    if (h.expected_last_seq && *h.expected_last_seq != last_seq_) return wrong_seq;
    if (h.schedule.schedule) return make_api_error(api_errc::message_schedules_disabled);
    if (!h.stream_source.empty()) return make_api_error(api_errc::message_source_hdr_not_allowed);
    return std::nullopt;
  }

  std::optional<api_error> check_late(const publish_headers& h) const {
    if (!h.expected_last_msg_id.empty() && h.expected_last_msg_id != last_msg_id_) {
      return make_api_error(api_errc::stream_wrong_last_msg_id, last_msg_id_);
    }
    if (h.rollup != rollup_kind::none)
      return make_api_error(api_errc::stream_rollup_failed, "rollup not permitted");
    if (h.ttl.what == message_ttl::kind::invalid)
      return make_api_error(api_errc::message_ttl_invalid);
    return std::nullopt;
  }

  std::optional<std::string> pull(const api_subject& asked, std::string_view body) {
    pull_request request;
    auto refusal = read_pull_request(body, request);
    if (!refusal)
      refusal = check_pull_request(request,
                                   find(asked.stream)->consumers.at(std::string{asked.consumer}));
    if (refusal) return on_one_line(status_headers(status_line{refusal->code, refusal->text}));
    if (request.expires.count() == 0)
      return on_one_line(status_headers(pull_statuses::no_messages));
    return std::nullopt;
  }

  std::string version_;
  std::map<std::string, stream> streams_;
  uint64_t last_seq_ = 0; // of the stream P
  std::string last_msg_id_;
  std::map<std::string, uint64_t> msg_ids_;
  std::vector<std::pair<std::string, std::string>> messages_; // headers and data
};

std::string excerpt(std::string_view text) { return std::string{text.substr(0, 2000)}; }

} // namespace

TEST_CASE("JetStream's API: answers are those of nats-server") {
  const char* const other = std::getenv("TROUPE_RECORDS");
  const auto golden = troupe::test::data_path("test/protocol/jetstream/golden/api.records");
  std::ifstream file{other != nullptr ? other : golden, std::ios::binary};
  std::string version;
  REQUIRE(std::getline(file, version));
  model_server server{version};
  std::string request;
  std::string expected;
  size_t compared = 0;
  while (std::getline(file, request) && std::getline(file, expected)) {
    const size_t blank = request.find(' ');
    const std::optional<std::string> answer =
        server.answer(request.substr(0, blank), request.substr(blank + 1));
    if (!answer) continue;
    ++compared;
    if (*answer == expected) continue;
    INFO(excerpt(request));
    CHECK(excerpt(*answer) == excerpt(expected));
    CHECK(answer->size() == expected.size());
  }
  CHECK(compared > 900);
}

} // namespace troupe
