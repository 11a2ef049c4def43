#include "protocol/jetstream/dead_letter_access.hpp"

#include <algorithm>

#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/request_bounds.hpp"

namespace troupe {
namespace {

constexpr std::string_view letter_denied_header = "Troupe-Denied";

std::string_view leading_headers(std::string_view payload, std::int32_t header_bytes) {
  return payload.substr(0, static_cast<std::size_t>(std::max(header_bytes, 0)));
}

} // namespace

std::string requested_dead_letter(std::string_view subject, std::string_view payload,
                                  std::int32_t header_bytes) {
  if (subject.find("CONSUMER.CREATE.") == std::string_view::npos
      && subject.find("CONSUMER.DURABLE.CREATE.") == std::string_view::npos)
    return {};
  // JSON has other spellings of the key, all with an escape.
  if (payload.find(dead_letter_key) == std::string_view::npos
      && payload.find('\\') == std::string_view::npos)
    return {};
  create_consumer_request asked;
  payload.remove_prefix(leading_headers(payload, header_bytes).size());
  if (is_oversized_request(payload)) return {}; // the API refuses it
  if (read_request(payload, unknown_fields::ignored, asked)) return {};
  return options_of(asked.config).dead_letter;
}

std::string deny_dead_letter(std::string_view payload, std::int32_t& header_bytes,
                             std::int64_t max_payload) {
  const std::string_view own = leading_headers(payload, header_bytes);
  // A new block: a later server could drop a malformed one, and the mark with it.
  header_builder block;
  block.add(letter_denied_header, dead_letter_key);
  header_cursor lines(own);
  while (const auto line = lines.next())
    block.add(line->key, line->value);
  std::string out = block.finish();
  header_bytes = static_cast<std::int32_t>(out.size());
  out += payload.substr(own.size());
  if (max_payload < 0 || std::ssize(out) <= max_payload) return out;
  header_bytes = -1;
  return "denied";
}

bool may_choose_dead_letter(std::string_view headers) {
  return !find_header(headers, letter_denied_header) && !find_header(headers, "Nats-Request-Info")
         && !find_header(headers, "Nmqtt-Pub");
}

} // namespace troupe
