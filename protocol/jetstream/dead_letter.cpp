#include "protocol/jetstream/dead_letter.hpp"

#include "protocol/headers.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/client/api_response.hpp"

namespace troupe {
namespace {

constexpr std::string_view dead_prefix = "Troupe-Dead-", own_prefix = "Troupe-Own-";
constexpr std::size_t longest_publish_answer = 64 * 1024;

/// `renames`: otherwise the headers of NATS are dropped.
header_builder kept_headers(std::string_view block, bool renames) {
  header_builder out;
  header_cursor fields(block);
  while (const auto field = fields.next()) {
    if (field->key.starts_with(dead_prefix)) continue;
    if (!field->key.starts_with("Nats-")) out.add(field->key, field->value);
    else if (renames) out.add(std::string(own_prefix).append(field->key), field->value);
  }
  return out;
}

} // namespace

std::string dead_letter_headers(std::string_view own, const dead_letter_origin& from) {
  const std::string sequence = std::to_string(from.sequence);
  std::string id = std::string(from.stream).append(".").append(from.consumer);
  id.append(".").append(sequence).append(".").append(std::to_string(from.time));
  // The headers of NATS in a message that was sent back are those of `troupe redrive`.
  return kept_headers(own, !find_header(own, "Troupe-Redriven"))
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

std::string redriven_headers(std::string_view letter, std::string_view stream,
                             std::string_view id) {
  return set_header(kept_headers(letter, false)
                        .add("Nats-Msg-Id", id)
                        .add("Nats-Expected-Stream", stream)
                        .finish(),
                    "Troupe-Redriven", "true");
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
