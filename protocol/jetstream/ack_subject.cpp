#include "protocol/jetstream/ack_subject.hpp"

#include <algorithm>
#include <cstring>

#include "protocol/decimal.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr std::string_view ack_start = "$JS.ACK.";
constexpr size_t short_tokens = 9;
constexpr size_t long_tokens = 11; // and more

/// Every ack is read: eight bytes at a time.
size_t count_dots(std::string_view text) {
  constexpr uint64_t ones = 0x0101010101010101;
  constexpr uint64_t low_bits = ones * 0x7F;
  size_t dots = 0;
  for (; text.size() >= sizeof(uint64_t); text.remove_prefix(sizeof(uint64_t))) {
    uint64_t word = 0;
    std::memcpy(&word, text.data(), sizeof(word));
    word ^= ones * static_cast<unsigned char>(token_separator);
    // The high bit of each byte that is zero now.
    const uint64_t zeros = ~(((word & low_bits) + low_bits) | word | low_bits);
    dots += (zeros >> 7) * ones >> 56; // their sum; std::popcount is a call on plain x86-64
  }
  return dots + static_cast<size_t>(std::count(text.begin(), text.end(), token_separator));
}

/// These take a token from the front of `rest`, and the dot after it.
std::string_view take_name(std::string_view& rest) {
  const std::string_view token = rest.substr(0, rest.find(token_separator));
  rest.remove_prefix(std::min(token.size() + 1, rest.size()));
  return token;
}
uint64_t take_number(std::string_view& rest) {
  uint64_t n = 0;
  size_t i = 0;
  for (; i < rest.size() && is_digit(rest[i]); ++i)
    n = n * 10 + static_cast<uint64_t>(rest[i] - '0');
  if (i == 0 || (i < rest.size() && rest[i] != token_separator))
    return parse_sequence_text(take_name(rest));
  rest.remove_prefix(std::min(i + 1, rest.size()));
  return n;
}

void append_number(std::string& out, uint64_t n) {
  char digits[max_decimal_bytes];
  out.append(digits, write_decimal(digits, n));
}

std::optional<ack_subject> take_ack_names(std::string_view& subject) {
  if (!subject.starts_with(ack_start)) return std::nullopt;
  const size_t tokens = count_dots(subject) + 1;
  const bool is_long = tokens >= long_tokens;
  if (!is_long && tokens != short_tokens) return std::nullopt;
  subject.remove_prefix(ack_start.size());
  ack_subject ack;
  if (is_long) {
    ack.domain = take_name(subject);
    ack.account = take_name(subject);
  }
  ack.stream = take_name(subject);
  ack.consumer = take_name(subject);
  return ack;
}

} // namespace

std::optional<ack_subject> parse_ack_names(std::string_view subject) {
  return take_ack_names(subject);
}

std::optional<ack_subject> parse_ack_subject(std::string_view subject) {
  std::optional<ack_subject> ack = take_ack_names(subject);
  if (!ack) return ack;
  ack->deliveries = take_number(subject);
  ack->stream_seq = take_number(subject);
  ack->consumer_seq = take_number(subject);
  ack->time_ns = static_cast<int64_t>(take_number(subject));
  ack->pending = take_number(subject);
  return ack;
}

std::string_view take_stream_subject(std::string_view& reply) {
  if (!reply.starts_with(ack_start)) return {};
  std::string_view rest = reply;
  for (size_t i = 1; i < short_tokens; ++i) // names may contain an @
    take_name(rest);
  const size_t mark = rest.find('@');
  if (mark == rest.npos) return {};
  reply.remove_suffix(rest.size() - mark);
  return rest.substr(mark + 1);
}

std::string ack_prefix(std::string_view stream, std::string_view consumer) {
  std::string out{ack_start};
  for (const std::string_view token : {stream, consumer}) {
    out += token;
    out += token_separator;
  }
  return out;
}

std::string ack_prefix(std::string_view domain, std::string_view account_hash,
                       std::string_view stream, std::string_view consumer) {
  std::string out{ack_start};
  for (const std::string_view token :
       {domain.empty() ? "_" : domain, account_hash, stream, consumer}) {
    out += token;
    out += token_separator;
  }
  return out;
}

std::string flow_control_prefix(std::string_view ack_prefix) {
  return std::string("$JS.FC.").append(ack_prefix.substr(ack_start.size()));
}

void append_ack_subject(std::string& out, std::string_view prefix, const ack_subject& message) {
  out += prefix;
  for (const uint64_t n : {message.deliveries, message.stream_seq, message.consumer_seq,
                           static_cast<uint64_t>(message.time_ns)}) {
    append_number(out, n);
    out += token_separator;
  }
  append_number(out, message.pending);
}

} // namespace troupe
