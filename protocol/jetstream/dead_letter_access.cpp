#include "protocol/jetstream/dead_letter_access.hpp"

#include <algorithm>

#include "protocol/headers.hpp"
#include "protocol/invariant.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {
namespace {

constexpr std::string_view letter_denied_header = "Troupe-Denied";
constexpr std::size_t longest_claimed_origin = 4096; // permissions cache their subjects

std::string_view leading_headers(std::string_view payload, std::int32_t header_bytes) {
  return payload.substr(0, static_cast<std::size_t>(std::max(header_bytes, 0)));
}

} // namespace

bool is_consumer_creation(std::string_view subject) {
  return subject.find("CONSUMER.CREATE.") != std::string_view::npos
         || subject.find("CONSUMER.DURABLE.CREATE.") != std::string_view::npos;
}

std::string requested_dead_letter(std::string_view subject, std::string_view payload,
                                  std::int32_t header_bytes) {
  if (!is_consumer_creation(subject)) return {};
  payload = trimmed_request(payload.substr(leading_headers(payload, header_bytes).size()));
  if (is_oversized_request(payload)) return {}; // the API lets it choose no subject
  // JSON has other spellings of the key, all with an escape.
  if (payload.find(dead_letter_key) == std::string_view::npos
      && payload.find('\\') == std::string_view::npos)
    return {};
  create_consumer_request asked;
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

std::optional<std::string_view> claimed_origin(std::string_view headers) {
  const std::size_t at = find_header_key(headers, dead_subject_header);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view subject = find_header(headers, dead_subject_header).value_or("");
  const bool is_clear = subject.size() <= longest_claimed_origin
                        && is_valid_publish_subject(subject)
                        && !find_header(headers.substr(at), dead_subject_header);
  return is_clear ? subject : std::string_view();
}

std::string mark_claimed_origin(std::string_view payload, std::int32_t& header_bytes,
                                std::int64_t max_payload) {
  static_assert(dead_claimed_header.size() == dead_subject_header.size());
  const std::size_t at =
      find_header_key(leading_headers(payload, header_bytes), dead_subject_header);
  invariant(at != std::string_view::npos);
  std::string out(payload), line;
  append_header_line(line, dead_claimed_header, "true");
  if (payload.substr(0, at).ends_with("\r\n" + line)) return out; // by an earlier hop
  if (max_payload >= 0 && std::ssize(out) + std::ssize(line) > max_payload) {
    dead_claimed_header.copy(&out[at], dead_claimed_header.size());
  } else {
    // In front of the origin, so that no reader of a malformed block sees only that.
    out.insert(at, line);
    header_bytes += static_cast<std::int32_t>(line.size());
  }
  return out;
}

} // namespace troupe
