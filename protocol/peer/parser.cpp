#include "protocol/peer/parser.hpp"

#include <algorithm>
#include <cstring>

#include "protocol/limits.hpp"
#include "protocol/text_scan.hpp"

namespace troupe {
namespace {

constexpr size_t line_end_bytes = 2;

void refuse_op(violation why, peer_op& out) {
  out.kind = peer_op_kind::violation;
  out.error = why;
  out.consumed = 0;
  out.needed = 0;
}

void await_more(size_t needed, peer_op& out) {
  out.kind = peer_op_kind::need_more;
  out.error = violation::none;
  out.consumed = 0;
  out.needed = needed;
}

void complete_op(peer_op_kind kind, size_t consumed, peer_op& out) {
  out.kind = kind;
  out.error = violation::none;
  out.consumed = consumed;
  out.needed = 0;
}

constexpr bool separates(char c) { return is_blank(c) || c == '\r' || c == '\n'; }

/// The tokens of a line, taken from either end.
class token_line {
public:
  explicit token_line(std::string_view text) : text_(text) { trim(); }

  bool empty() const { return text_.empty(); }
  std::string_view rest() const { return text_; }

  /// The first one; empty if there is none.
  std::string_view take() {
    const char* const start = text_.data();
    const char* const end = start + text_.size();
    const char* p = find_token_end(start, end);
    while (p != end && !separates(*p))
      p = find_token_end(p + 1, end);
    const std::string_view token{start, static_cast<size_t>(p - start)};
    text_.remove_prefix(token.size());
    trim_front();
    return token;
  }

  /// The last one, as a size; -1 if it is none.
  int64_t take_size() {
    size_t at = text_.size();
    while (at > 0 && !separates(text_[at - 1]))
      --at;
    const int64_t size = parse_size(text_.substr(at));
    text_ = text_.substr(0, at);
    trim();
    return size;
  }

private:
  void trim_front() {
    while (!text_.empty() && separates(text_.front()))
      text_.remove_prefix(1);
  }
  void trim() {
    trim_front();
    while (!text_.empty() && separates(text_.back()))
      text_.remove_suffix(1);
  }

  std::string_view text_;
};

/// What is the same in lines of messages and of interest; false: something is missing.
bool read_place(token_line& tokens, bool origin, const peer_parser_limits& limits, peer_op& out) {
  out.origin = origin ? tokens.take() : std::string_view{};
  out.account = limits.accounts ? tokens.take() : std::string_view{};
  out.subject = tokens.take();
  return !out.subject.empty();
}

/// `[reply]`, `+ reply queue...` or `| queue...`. A single token is a reply, whatever it looks
/// like.
bool read_receivers(token_line& tokens, peer_op& out) {
  out.reply = {};
  out.queues = {};
  if (tokens.empty()) return true;
  const std::string_view first = tokens.take();
  if (tokens.empty()) {
    out.reply = first;
    return true;
  }
  if (first == "+") {
    out.reply = tokens.take();
  } else if (first != "|") {
    return false;
  }
  out.queues = name_list{tokens.rest()};
  return true;
}

[[gnu::always_inline]] inline void read_payload(std::string_view in, size_t body, size_t size,
                                                peer_op& out) {
  const size_t end = body + size;
  if (in.size() > end && in[end] != '\r') return refuse_op(violation::unknown_op, out);
  if (in.size() < end + line_end_bytes) return await_more(end + line_end_bytes, out);
  if (in[end + 1] != '\n') return refuse_op(violation::unknown_op, out);
  out.payload = {in.data() + body, size};
  complete_op(peer_op_kind::message, end + line_end_bytes, out);
}

/// A word and the one blank behind it.
[[gnu::always_inline]] inline bool read_word(const char*& p, const char* end,
                                             std::string_view& word) {
  const char* const stop = find_token_end(p, end);
  if (stop == p || stop == end || *stop != ' ') return false;
  word = {p, stop};
  p = stop + 1;
  return true;
}

/// The usual spelling of a message without an origin and queue groups, in one pass:
/// `[account] subject [reply] sizes CRLF`. False: it is not that, and nothing was decided.
template <bool with_headers>
bool read_usual_message(std::string_view in, const peer_parser_limits& limits, peer_op& out) {
  const char* const argument = in.data() + std::string_view("RMSG ").size();
  const char* const end = in.data() + in.size();
  const char* p = argument;
  out.account = out.reply = {};
  if ((limits.accounts && !read_word(p, end, out.account)) || !read_word(p, end, out.subject))
    return false;
  size_t header_bytes = 0, size = 0;
  const char* line_end = read_sizes<with_headers>(p, end, header_bytes, size);
  if (line_end == nullptr && read_word(p, end, out.reply))
    line_end = read_sizes<with_headers>(p, end, header_bytes, size);
  if (line_end == nullptr) return false;
  out.argument = {argument, line_end};
  if (out.argument.size() > peer_line_factor * limits.max_control_line || header_bytes > size
      || (limits.max_payload >= 0 && static_cast<int64_t>(size) > limits.max_payload))
    return false;
  out.leaf = false;
  out.origin = {};
  out.queues = {};
  out.header_bytes = with_headers ? static_cast<int32_t>(header_bytes) : -1;
  read_payload(in, static_cast<size_t>(line_end - in.data()) + line_end_bytes, size, out);
  return true;
}

void read_message(std::string_view in, size_t body, bool headers, const peer_parser_limits& limits,
                  peer_op& out) {
  token_line tokens{out.argument};
  const int64_t size = tokens.take_size();
  const int64_t header_bytes = headers ? tokens.take_size() : -1;
  if (!read_place(tokens, out.leaf, limits, out) || !read_receivers(tokens, out) || size < 0) {
    return refuse_op(violation::bad_arguments, out);
  }
  if (headers && (header_bytes < 0 || header_bytes > size)) {
    return refuse_op(violation::bad_header_size, out);
  }
  if (limits.max_payload >= 0 && size > limits.max_payload) {
    return refuse_op(violation::payload_too_large, out);
  }
  out.header_bytes = static_cast<int32_t>(header_bytes);
  read_payload(in, body, static_cast<size_t>(size), out);
}

void read_interest(bool begins, size_t line_bytes, const peer_parser_limits& limits, peer_op& out) {
  token_line tokens{out.argument};
  const bool origin = out.leaf && (begins || limits.origin_in_unsubscribe);
  if (!read_place(tokens, origin, limits, out)) return refuse_op(violation::bad_arguments, out);
  if (out.origin == no_leaf_origin) out.origin = {};
  out.queue = tokens.take();
  out.weight = 0;
  if (begins && !out.queue.empty()) {
    if (tokens.empty()) return refuse_op(violation::bad_arguments, out);
    // A malformed weight counts as one member, as in Go.
    out.weight = static_cast<int32_t>(std::max<int64_t>(parse_size(tokens.take()), 1));
  }
  if (!tokens.empty()) return refuse_op(violation::bad_arguments, out);
  complete_op(begins ? peer_op_kind::subscribe : peer_op_kind::unsubscribe, line_bytes, out);
}

/// An operation that only servers have.
struct peer_rule {
  std::string_view name; // upper case
  peer_op_kind kind;
  bool headers; // message: the line has a header size
  bool leaf;
};

constexpr peer_rule peer_rules[] = {
    {"RMSG", peer_op_kind::message, false, false},
    {"HMSG", peer_op_kind::message, true, false},
    {"LMSG", peer_op_kind::message, true, true},
    {"RS+", peer_op_kind::subscribe, false, false},
    {"RS-", peer_op_kind::unsubscribe, false, false},
    {"LS+", peer_op_kind::subscribe, false, true},
    {"LS-", peer_op_kind::unsubscribe, false, true},
    {"A+", peer_op_kind::account_subscribe, false, false},
    {"A-", peer_op_kind::account_unsubscribe, false, false},
};

void read_peer_line(std::string_view in, const peer_rule& rule, const peer_parser_limits& limits,
                    peer_op& out) {
  control_line line;
  const size_t bound = peer_line_factor * limits.max_control_line;
  switch (read_control_line(in, rule.name.size(), line_rule::spaced, bound, line)) {
  case line_state::incomplete:
    return await_more(0, out);
  case line_state::unknown_op:
    return refuse_op(violation::unknown_op, out);
  case line_state::too_long:
    return refuse_op(violation::control_line_too_long, out);
  case line_state::whole:
    break;
  }
  out.argument = line.argument;
  if (limits.leaf_lines && !rule.leaf && !rule.headers)
    return refuse_op(violation::unknown_op, out);
  out.leaf = rule.leaf && !limits.leaf_lines;
  switch (rule.kind) {
  case peer_op_kind::message:
    return read_message(in, line.bytes, rule.headers && out.leaf == rule.leaf, limits, out);
  case peer_op_kind::subscribe:
  case peer_op_kind::unsubscribe:
    return read_interest(rule.kind == peer_op_kind::subscribe, line.bytes, limits, out);
  default:
    out.account = token_line{line.argument}.take();
    return out.account.empty() ? refuse_op(violation::bad_arguments, out)
                               : complete_op(rule.kind, line.bytes, out);
  }
}

/// PING, PONG, CONNECT, INFO, +OK and -ERR are the same for all kinds of connections.
void read_common_line(std::string_view in, const peer_parser_limits& limits, peer_op& out) {
  op common;
  next_op(in,
          {.kind = connection_kind::router,
           .max_control_line = limits.max_control_line,
           .max_connect_line = limits.max_connect_line},
          common);
  out.argument = common.argument;
  switch (common.kind) {
  case op_kind::need_more:
    return await_more(0, out);
  case op_kind::ping:
    return complete_op(peer_op_kind::ping, common.consumed, out);
  case op_kind::pong:
    return complete_op(peer_op_kind::pong, common.consumed, out);
  case op_kind::connect:
    return complete_op(peer_op_kind::connect, common.consumed, out);
  case op_kind::info:
    return complete_op(peer_op_kind::info, common.consumed, out);
  case op_kind::ok:
    return complete_op(peer_op_kind::ok, common.consumed, out);
  case op_kind::err:
    return complete_op(peer_op_kind::err, common.consumed, out);
  default:
    return refuse_op(common.error == violation::none ? violation::unknown_op : common.error, out);
  }
}

[[gnu::noinline]] void read_any_op(std::string_view in, const peer_parser_limits& limits,
                                   peer_op& out) {
  bool partial = in.empty();
  for (const peer_rule& rule : peer_rules) {
    const name_match match = match_op_name(in, rule.name);
    if (match == name_match::whole) return read_peer_line(in, rule, limits, out);
    partial = partial || match == name_match::partial;
  }
  return partial ? await_more(0, out) : read_common_line(in, limits, out);
}

} // namespace

name_list::iterator& name_list::iterator::operator++() {
  token_line tokens{rest_};
  name_ = tokens.empty() ? std::string_view{} : tokens.take();
  rest_ = tokens.rest();
  return *this;
}

void next_peer_op(std::string_view in, const peer_parser_limits& limits, peer_op& out) {
  if (in.size() > 4 && std::memcmp(in.data() + 1, "MSG ", 4) == 0) {
    if (in[0] == (limits.leaf_lines ? 'L' : 'R') && read_usual_message<false>(in, limits, out))
      return;
    if (in[0] == 'H' && read_usual_message<true>(in, limits, out)) return;
  }
  read_any_op(in, limits, out);
}

} // namespace troupe
