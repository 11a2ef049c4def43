#include "protocol/jetstream/pull_request.hpp"

#include <algorithm>

#include "protocol/headers.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/request_reader.hpp"
#include "protocol/number_text.hpp"
#include "protocol/text.hpp"
#include "protocol/time_text.hpp"

namespace troupe {

template <>
struct json_record<priority_request> {
  static constexpr std::string_view go_name = "PriorityGroup";
  static constexpr auto fields = std::to_array<record_field<priority_request>>({
      field_if<&priority_request::group>("group"),
      field_if<&priority_request::min_pending>("min_pending"),
      field_if<&priority_request::min_ack_pending>("min_ack_pending"),
      field_if<&priority_request::id>("id"),
      field_if<&priority_request::priority>("priority", "int"),
  });
};

template <>
struct json_record<pull_request> {
  static constexpr std::string_view go_name = "JSApiConsumerGetNextRequest";
  static constexpr auto embedded = &pull_request::priority;
  static constexpr auto fields = std::to_array<record_field<pull_request>>({
      field_if<&pull_request::expires>("expires"),
      field_if<&pull_request::batch>("batch", "int"),
      field_if<&pull_request::max_bytes>("max_bytes", "int"),
      field_if<&pull_request::no_wait>("no_wait"),
      field_if<&pull_request::idle_heartbeat>("idle_heartbeat"),
  });
};

namespace {

constexpr std::string_view request_blanks = " \t\r\n\v\f";

pull_refusal bad_request(std::string_view why) {
  return {400, "Bad Request - " + std::string{why}};
}

/// A number of messages; what is none asks for one.
int64_t batch_of(std::string_view text) {
  if (text.starts_with('+') && text.size() > 1 && is_digit(text[1])) text.remove_prefix(1);
  return parse_number<int64_t>(text).value_or(1);
}

std::optional<pull_refusal> check_group(const priority_request& request,
                                        const consumer_config& config) {
  if ((request.min_pending != 0 || request.min_ack_pending != 0)
      && config.priority != priority_policy::overflow) {
    return bad_request("Not a Overflow Priority consumer");
  }
  if (!request.id.empty() && config.priority != priority_policy::pinned_client) {
    return bad_request("Not a Pinned Client Priority consumer");
  }
  if (request.priority < 0 || request.priority > 9)
    return bad_request("Priority must be between 0 and 9");
  if (config.priority == priority_policy::none) return std::nullopt;
  if (request.group.empty()) return bad_request("Priority Group missing");
  const auto& groups = config.priority_groups;
  if (std::find(groups.begin(), groups.end(), request.group) == groups.end()) {
    return bad_request("Invalid Priority Group");
  }
  return std::nullopt;
}

} // namespace

std::optional<pull_refusal> read_pull_request(std::string_view body, pull_request& out) {
  out = {};
  if (is_oversized_request(body)) return bad_request("request too large");
  const std::string_view text = trim(body, request_blanks);
  if (text.empty()) return std::nullopt;
  if (text.front() != '{') {
    out.batch = batch_of(text);
    return std::nullopt;
  }
  out.batch = 0;
  out.is_document = true;
  const std::string fault = decode_document(text, unknown_fields::ignored, out);
  if (!fault.empty()) return bad_request(fault);
  const bool too_large = out.idle_heartbeat.count() > 0 && out.idle_heartbeat > out.expires / 2;
  if (too_large) return bad_request("heartbeat value too large");
  return std::nullopt;
}

std::optional<pull_refusal> check_pull_request(const pull_request& request,
                                               const consumer_config& config) {
  const std::string start = "Exceeded MaxRequest";
  if (config.max_batch > 0 && request.batch > config.max_batch) {
    return pull_refusal{409, start + "Batch of " + std::to_string(config.max_batch)};
  }
  if (config.max_expires.count() > 0 && request.expires > config.max_expires) {
    return pull_refusal{409, start + "Expires of " + go_duration_text(config.max_expires.count())};
  }
  if (config.max_bytes > 0 && request.max_bytes > config.max_bytes) {
    return pull_refusal{409, start + "MaxBytes of " + std::to_string(config.max_bytes)};
  }
  return request.is_document ? check_group(request.priority, config) : std::nullopt;
}

std::string status_headers(const status_line& status) {
  return header_builder{status.code, status.text}.finish();
}

std::string status_headers(const status_line& status, int64_t pending_messages,
                           int64_t pending_bytes) {
  header_builder block{status.code, status.text};
  block.add("Nats-Pending-Messages", std::to_string(pending_messages));
  block.add("Nats-Pending-Bytes", std::to_string(pending_bytes));
  return block.finish();
}

std::string heartbeat_headers(uint64_t last_consumer_seq, uint64_t last_stream_seq,
                              std::string_view stalled) {
  header_builder block{100, "Idle Heartbeat"};
  block.add("Nats-Last-Consumer", std::to_string(last_consumer_seq));
  block.add("Nats-Last-Stream", std::to_string(last_stream_seq));
  if (!stalled.empty()) block.add("Nats-Consumer-Stalled", stalled);
  return block.finish();
}

} // namespace troupe
