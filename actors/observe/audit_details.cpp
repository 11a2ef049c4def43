#include "actors/observe/audit_details.hpp"

#include <utility>
#include <vector>

#include "actors/observe/audit_core.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/consumer_requests.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/jetstream/stream_requests.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::observe {
namespace {

/// Counts the entries that do not fit in the member `more_<name>`.
void add_list_detail(std::string& details, std::string_view name,
                     const std::vector<std::string>& texts) {
  constexpr std::size_t max_list_bytes = 2048;
  if (texts.empty()) return;
  details.append(",\"").append(name).append("\":");
  const std::size_t end = details.size() + max_list_bytes;
  std::size_t listed = 0;
  for (; listed < texts.size() && details.size() < end; ++listed)
    append_audit_text(details.append(listed == 0 ? "[" : ","), texts[listed]);
  details += ']';
  add_detail(details, "more_" + std::string(name), texts.size() - listed);
}

void describe_request(std::string& out, const stream_config& config) {
  add_list_detail(out, "subjects", config.subjects);
  std::vector<std::string> origins;
  origins.reserve(config.sources.size());
  for (const stream_source& source : config.sources)
    origins.push_back(source.name);
  add_list_detail(out, "sources", origins);
  if (config.mirror) add_detail(out, "mirror", config.mirror->name);
  if (config.republish) add_detail(out, "republish", config.republish->dest);
}

void describe_request(std::string& out, const stream_config_request& asked) {
  describe_request(out, asked.config);
}

void describe_request(std::string& out, const restore_request& asked) {
  describe_request(out, asked.config);
}

/// Omits the deliver subject, which may be an inbox with any prefix.
void describe_request(std::string& out, const create_consumer_request& asked) {
  add_detail(out, "durable", asked.config.durable_name);
  add_list_detail(out, "filters", asked.config.filters());
  add_detail(out, "dead_letter", options_of(asked.config).dead_letter);
}

void describe_request(std::string& out, const stream_purge_request& asked) {
  add_detail(out, "filter", asked.filter);
  add_detail(out, "seq", asked.seq);
  add_detail(out, "keep", asked.keep);
}

void describe_request(std::string& out, const message_get_request& asked) {
  add_detail(out, "seq", asked.seq);
  add_detail(out, "last_by_subj", asked.last_by_subj);
  add_detail(out, "next_by_subj", asked.next_by_subj);
  add_list_detail(out, "multi_last", asked.multi_last);
  if (asked.start_time) add_detail(out, "start_time", to_text(*asked.start_time));
}

void describe_request(std::string& out, const message_delete_request& asked) {
  add_detail(out, "seq", asked.seq);
}

void describe_request(std::string& out, const stream_info_request& asked) {
  add_detail(out, "filter", asked.subjects_filter);
}

void describe_request(std::string& out, const consumer_pause_request& asked) {
  if (!asked.pause_until.is_zero()) add_detail(out, "pause_until", to_text(asked.pause_until));
}

void describe_request(std::string& out, const consumer_reset_request& asked) {
  add_detail(out, "seq", asked.seq);
}

void describe_request(std::string& out, const consumer_unpin_request& asked) {
  add_detail(out, "group", asked.group);
}

void describe_request(std::string& out, const peer_request& asked) {
  add_detail(out, "server", asked.peer);
}

void describe_request(std::string& out, const server_request& asked) {
  add_detail(out, "server", asked.peer_id.empty() ? asked.peer : asked.peer_id);
}

void describe_request(std::string& out, const move_request& asked) {
  add_detail(out, "server", asked.server);
}

template <class Request>
void describe_body(std::string& out, std::string_view body) {
  Request asked;
  if constexpr (requires { read_request(body, asked); }) {
    if (read_request(body, asked)) return;
  } else if (read_request(body, unknown_fields::ignored, asked)) return;
  describe_request(out, asked);
}

void describe_body(std::string& out, api_call call, std::string_view body) {
  switch (call) {
  case api_call::stream_create:
  case api_call::stream_update:
    return describe_body<stream_config_request>(out, body);
  case api_call::stream_restore:
    return describe_body<restore_request>(out, body);
  case api_call::stream_info:
    return describe_body<stream_info_request>(out, body);
  case api_call::stream_purge:
    return describe_body<stream_purge_request>(out, body);
  case api_call::message_get:
  case api_call::direct_get:
    return describe_body<message_get_request>(out, body);
  case api_call::message_delete:
    return describe_body<message_delete_request>(out, body);
  case api_call::consumer_create:
  case api_call::consumer_durable_create:
    return describe_body<create_consumer_request>(out, body);
  case api_call::consumer_pause:
    return describe_body<consumer_pause_request>(out, body);
  case api_call::consumer_reset:
    return describe_body<consumer_reset_request>(out, body);
  case api_call::consumer_unpin:
    return describe_body<consumer_unpin_request>(out, body);
  case api_call::stream_peer_remove:
  case api_call::stream_peer_evacuate:
  case api_call::consumer_peer_remove:
  case api_call::consumer_peer_evacuate:
    return describe_body<peer_request>(out, body);
  case api_call::server_remove:
  case api_call::server_evacuate:
    return describe_body<server_request>(out, body);
  case api_call::account_stream_move:
    return describe_body<move_request>(out, body);
  default:
    return;
  }
}

void describe_response(std::string& out, api_call call, const api_response& response) {
  if (call == api_call::message_get) {
    add_detail(out, "message_seq", response.at("/message/seq").number());
    add_detail(out, "message_subject", response.at("/message/subject").text());
  } else if (call == api_call::stream_purge) {
    out.append(",\"purged\":").append(std::to_string(response["purged"].number()));
  } else if (call == api_call::consumer_create && out.find(",\"consumer\":") == out.npos) {
    add_detail(out, "consumer", response["name"].text()); // the subject has not named it
  }
}

} // namespace

void add_detail(std::string& details, std::string_view name, std::string_view text) {
  if (!text.empty()) append_audit_text(details.append(",\"").append(name).append("\":"), text);
}

void add_detail(std::string& details, std::string_view name, std::uint64_t number) {
  if (number != 0) details.append(",\"").append(name).append("\":").append(std::to_string(number));
}

std::optional<consumer_use> parse_consumer_use(std::string_view subject) {
  consumer_use use;
  if (const auto ack = parse_ack_names(subject)) {
    use = {ack->stream, ack->consumer};
  } else if (subject.starts_with("$JS.FC.")) {
    const token_buffer tokens(subject);
    if (tokens.size() < 5) return std::nullopt;
    use = {tokens[tokens.size() - 3], tokens[tokens.size() - 2]};
  } else {
    const api_subject what = parse_api_subject(subject);
    if (what.call != api_call::consumer_next) return std::nullopt;
    use = {what.stream, what.consumer};
  }
  use.prefix = {subject.data(), use.consumer.data() + use.consumer.size()};
  return use;
}

std::string request_details(std::string_view subject, std::string_view body,
                            std::size_t size_factor) {
  std::string out;
  const auto use = parse_consumer_use(subject);
  const api_subject what = parse_api_subject(subject);
  if (!use && what.call == api_call::unknown) return out;
  add_detail(out, "stream", use ? use->stream : what.stream);
  add_detail(out, "consumer", use ? use->consumer : what.consumer);
  if (body.size() > max_request_bytes) body = trimmed_request(body);
  const bool is_oversized = what.call == api_call::stream_restore
                                ? is_oversized_restore(body, size_factor)
                                : is_oversized_request(body, size_factor);
  if (!is_oversized) describe_body(out, what.call, body);
  return out;
}

audit_event audit_result::added_to(audit_event event) const {
  event.refusal = refusal;
  event.outcome = outcome;
  event.error = error;
  event.details = details;
  return event;
}

audit_result result_of_response(api_call call, std::string_view response, std::string details) {
  const api_response answer(response);
  audit_result result{.details = std::move(details)};
  if (!answer.exists()) {
    result.outcome = audit_outcome::unknown;
    result.error = "JetStream has not answered";
  } else if (answer.is_ok()) {
    const bool transfers = call == api_call::stream_snapshot || call == api_call::stream_restore;
    result.outcome = transfers ? audit_outcome::started : audit_outcome::done;
    describe_response(result.details, call, answer);
  } else if (const api_error& why = *answer.refusal(); why.code == 403) {
    result.refusal = why.description.empty() ? "forbidden" : why.description;
  } else {
    // The API also gives this error for a change whose leader or answer is lost.
    const bool is_open = answer.is(api_errc::cluster_not_avail);
    result.outcome = is_open ? audit_outcome::unknown : audit_outcome::failed;
    result.error = why.description;
    add_detail(result.details, "error_code", std::uint64_t{why.err_code});
  }
  return result;
}

} // namespace troupe::observe
