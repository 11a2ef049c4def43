#include "actors/links/traced_lines.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "actors/session/protocol_trace.hpp"
#include "protocol/client/redact.hpp"
#include "protocol/peer/leaf_documents.hpp"

namespace troupe::links {
namespace {

constexpr std::string_view blanks = " \t\r";

bool has_verb(std::string_view line, std::string_view verb) {
  return std::ranges::equal(line.substr(0, verb.size()), verb,
                            [](unsigned char a, char b) { return std::toupper(a) == b; });
}

std::string_view without_end(std::string_view line) {
  return line.substr(0, line.find_last_not_of(blanks) + 1);
}

/// Takes the last word off the line; 0 if it is no number.
size_t take_size(std::string_view& line) {
  const size_t begin = line.find_last_of(blanks) + 1;
  size_t size = 0;
  const std::string_view word = line.substr(begin);
  std::from_chars(word.data(), word.data() + word.size(), size);
  line = without_end(line.substr(0, begin));
  return size;
}

/// A leaf node sends the token of its URL as a user without a password too.
std::string shown_connect(std::string_view json) {
  const result<leaf_connect> login = parse_leaf_connect(json);
  return redact_connect(json,
                        !login || login->pass.empty() ? user_field::hidden : user_field::shown);
}

/// Secrets go before the payload is cut to length: a part of one is not recognised.
std::string shown_payload(std::string_view direction, std::string_view payload, size_t header_bytes,
                          const trace_settings& wanted) {
  // Bounds the search for secrets. Only a JWT is longer than the margin, and its front suffices.
  constexpr size_t longest_shown = size_t{64} * 1024, margin = 4096;
  session_settings settings;
  settings.trace_headers_only = wanted.headers_only;
  settings.max_traced_msg_len = wanted.max_payload_bytes > 0
                                    ? std::min<int64_t>(wanted.max_payload_bytes, longest_shown)
                                    : longest_shown;
  // An LMSG of a route may or may not have headers, and its line does not say so.
  const std::string_view headers = payload.substr(0, header_bytes);
  const bool has_headers = headers.starts_with("NATS/1.0") && headers.ends_with("\r\n\r\n");
  std::string shown = has_headers ? redact_message(headers.substr(0, longest_shown + margin)) : "";
  const auto shown_header_bytes = static_cast<int32_t>(shown.size());
  if (!settings.trace_headers_only)
    shown +=
        redact_message(payload.substr(has_headers ? headers.size() : 0, longest_shown + margin));
  return traced_payload(direction, shown, shown_header_bytes, settings);
}

} // namespace

std::vector<std::string> traced_lines(std::string_view direction, std::string_view operations,
                                      const trace_settings& settings) {
  constexpr std::string_view connect = "CONNECT";
  std::vector<std::string> lines;
  const auto take = [&](size_t bytes) {
    const std::string_view front = operations.substr(0, bytes);
    operations.remove_prefix(front.size());
    return front;
  };
  while (!operations.empty()) {
    std::string_view line = without_end(take(operations.find('\n')));
    take(1);
    if (line.empty()) continue;
    if (has_verb(line, connect)) {
      line.remove_prefix(std::min(line.find_first_not_of(blanks, connect.size()), line.size()));
      lines.push_back(traced_op(direction, connect, shown_connect(line)));
      continue;
    }
    lines.push_back(traced_op(direction, redact_message(line)));
    const bool is_plain = has_verb(line, "RMSG");
    if (!is_plain && !has_verb(line, "HMSG") && !has_verb(line, "LMSG")) continue;
    const std::string_view payload = take(take_size(line));
    std::string shown = shown_payload(direction, payload, is_plain ? 0 : take_size(line), settings);
    if (!shown.empty()) lines.push_back(std::move(shown));
  }
  return lines;
}

} // namespace troupe::links
