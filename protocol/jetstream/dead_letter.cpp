#include "protocol/jetstream/dead_letter.hpp"

#include <algorithm>
#include <array>

#include "protocol/headers.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/client/api_response.hpp"

namespace troupe {
namespace {

constexpr std::string_view dead_prefix = "Troupe-Dead-", own_prefix = "Troupe-Own-";
constexpr std::size_t longest_publish_answer = 64 * 1024;

constexpr std::string_view redriven_header = "Troupe-Redriven", job_id_header = "Nats-Msg-Id";
constexpr std::string_view expected_origin_header = "Nats-Expected-Stream";

/// These have acted when the job was first stored, or describe that event.
/// It includes each header of NATS that roles restrict: a letter may be handmade.
bool acts_only_once(std::string_view key) {
  constexpr auto beginnings = std::to_array<std::string_view>(
      {"Nats-Expected-", "Nats-Rollup", "Nats-Batch-", "Nats-Schedule", "Nats-Incr",
       "Nats-Counter-", "Nats-Stream-Source", "Nats-Request-Info", "Nats-Trace-",
       "Nats-Consumer-Stalled"});
  return std::ranges::any_of(beginnings, [key](auto one) { return key.starts_with(one); });
}

header_builder own_headers_of_letter(std::string_view block) {
  // A stream may still store a job that a redrive at protocol level 1 has published. Its own
  // headers of NATS have the prefix already, and those without it were orders for that publish.
  const bool was_published =
      find_header(block, redriven_header) && find_header(block, expected_origin_header)
      && find_header(block, job_id_header).value_or("").starts_with("redrive.");
  header_builder out;
  header_cursor fields(block);
  while (const auto field = fields.next()) {
    const std::string_view key = field->key;
    if (key.starts_with(dead_prefix)) continue;
    if (!key.starts_with("Nats-")) out.add(key, field->value);
    else if (!was_published) out.add(std::string(own_prefix).append(key), field->value);
  }
  return out;
}

} // namespace

std::string dead_letter_headers(std::string_view own, const dead_letter_origin& from) {
  const std::string sequence = std::to_string(from.sequence);
  std::string id = std::string(from.stream).append(".").append(from.consumer);
  id.append(".").append(sequence).append(".").append(std::to_string(from.time));
  return own_headers_of_letter(own)
      .add(dead_stream_header, from.stream)
      .add(dead_consumer_header, from.consumer)
      .add(dead_subject_header, from.subject)
      .add("Troupe-Dead-Sequence", sequence)
      .add("Troupe-Dead-Time", to_text(api_time::at(from.time)))
      .add("Troupe-Dead-Deliveries", std::to_string(from.deliveries))
      .add("Troupe-Dead-Reason", from.reason)
      .add("Nats-Msg-Id", id)
      .finish();
}

std::string redriven_headers(std::string_view letter) {
  header_builder out;
  header_cursor fields(letter);
  while (const auto field = fields.next()) {
    const std::string_view key = field->key;
    if (key.starts_with(dead_prefix) || key.starts_with("Nats-") || key == redriven_header)
      continue;
    const std::string_view own = key.starts_with(own_prefix) ? key.substr(own_prefix.size()) : key;
    out.add(own.starts_with("Nats-") && !acts_only_once(own) ? own : key, field->value);
  }
  return out.add(redriven_header, "true").finish();
}

std::string original_of_letter(std::string_view letter) {
  const auto sequence = find_header(letter, "Troupe-Dead-Sequence");
  const auto time = find_header(letter, "Troupe-Dead-Time");
  return sequence && time ? std::string(*sequence).append(".").append(*time) : std::string();
}

bool is_letter_of_schedule(std::string_view letter) {
  return !find_header(letter, "Troupe-Own-Nats-Schedule").value_or("").empty();
}

std::optional<publish_verdict> read_publish_answer(std::string_view headers,
                                                   std::string_view body) {
  if (const auto status = parse_header_status(headers); status && status->code == 503)
    return publish_verdict{false, "no stream takes that subject, or it has no leader"};
  if (body.size() > longest_publish_answer) return std::nullopt;
  const api_response answer(body);
  if (const auto& why = answer.refusal(); why && !why->description.empty())
    return publish_verdict{false, why->description};
  if (!answer.is_ok() || !answer["stream"].is_text() || !answer["seq"].is_number())
    return std::nullopt;
  return publish_verdict{true, {}};
}

} // namespace troupe
