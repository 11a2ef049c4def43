// Two readers of one grammar: a fast one for the usual spelling of PUB and HPUB, which gives up on
// anything unusual without having decided anything, and the general one that decides all else.
#include "protocol/client/parser.hpp"

#include <algorithm>
#include <array>

#include "protocol/client/op_table.hpp"
#include "protocol/limits.hpp"
#include "protocol/text_scan.hpp"

namespace troupe {
namespace {

constexpr size_t crlf_bytes = 2;

bool is_blank_or_line_end(char c) { return is_blank(c) || c == '\r' || c == '\n'; }

void fail(violation why, op& out) {
  out.kind = op_kind::violation;
  out.error = why;
  out.consumed = 0;
  out.needed = 0;
}

void wait(size_t needed, op& out) {
  out.kind = op_kind::need_more;
  out.error = violation::none;
  out.consumed = 0;
  out.needed = needed;
}

void finish(op_kind kind, size_t consumed, op& out) {
  out.kind = kind;
  out.error = violation::none;
  out.consumed = consumed;
  out.needed = 0;
}

size_t control_line_bound(op_kind kind, const parser_limits& limits) {
  const size_t usual = limits.max_control_line;
  const size_t own = kind == op_kind::connect ? limits.max_connect_line : 0;
  if (limits.kind == connection_kind::client) return own != 0 ? own : usual;
  return std::max(own, usual * peer_line_factor);
}

/// The payload of `size` bytes starts at in[body]; exactly CRLF has to follow it.
inline void finish_pub(std::string_view in, size_t body, size_t size, op& out) {
  const size_t end = body + size;
  if (in.size() >= end + crlf_bytes) [[likely]] {
    if (!is_crlf_at(&in[end])) return fail(violation::unknown_op, out);
    out.payload = {in.data() + body, size};
    return finish(op_kind::pub, end + crlf_bytes, out);
  }
  if (in.size() > end && in[end] != '\r') return fail(violation::unknown_op, out);
  wait(end + crlf_bytes, out);
}

/// What follows the name of a PUB or HPUB with single blanks: `subject [reply] sizes CRLF`. False:
/// it is not that, and nothing was decided.
template <bool with_headers>
inline bool fast_pub(std::string_view in, size_t name_bytes, const parser_limits& limits, op& out) {
  const char* const arg = in.data() + name_bytes;
  const char* const end = in.data() + in.size();
  const char* const subject_end = find_token_end(arg, end);
  if (subject_end == arg || subject_end == end || *subject_end != ' ') return false;

  size_t header = 0;
  size_t total = 0;
  const char* const second = subject_end + 1;
  const char* line_end = read_sizes<with_headers>(second, end, header, total);
  out.reply = {};
  if (line_end == nullptr) {
    const char* const reply_end = find_token_end(second, end);
    if (reply_end == second || reply_end == end || *reply_end != ' ') return false;
    out.reply = {second, static_cast<size_t>(reply_end - second)};
    line_end = read_sizes<with_headers>(reply_end + 1, end, header, total);
    if (line_end == nullptr) return false;
  }
  const size_t arg_bytes = static_cast<size_t>(line_end - arg);
  if (arg_bytes > limits.max_control_line || header > total) return false;

  out.subject = {arg, static_cast<size_t>(subject_end - arg)};
  out.argument = {arg, arg_bytes};
  out.header_bytes = with_headers ? static_cast<int32_t>(header) : -1;
  if (limits.max_payload >= 0 && static_cast<int64_t>(total) > limits.max_payload) {
    fail(violation::payload_too_large, out);
    return true;
  }
  finish_pub(in, name_bytes + arg_bytes + crlf_bytes, total, out);
  return true;
}

inline bool fast_op(std::string_view in, const parser_limits& limits, op& out) {
  constexpr std::string_view pub = "PUB ";
  constexpr std::string_view hpub = "HPUB ";
  if (in.starts_with(pub)) return fast_pub<false>(in, pub.size(), limits, out);
  if (limits.headers && in.starts_with(hpub)) return fast_pub<true>(in, hpub.size(), limits, out);
  return false;
}

// -- the general reader ---------------------------------------------------------------------------

constexpr size_t max_args = 4;

/// The tokens of an argument; `count` is max_args + 1 if there are more than may ever be.
struct arg_list {
  std::array<std::string_view, max_args> at;
  size_t count = 0;
};

template <class Separator>
arg_list split(std::string_view arg, Separator is_separator) {
  arg_list args;
  const char* p = arg.data();
  const char* const end = p + arg.size();
  while (p != end) {
    if (is_separator(*p)) {
      ++p;
      continue;
    }
    const char* const start = p;
    p = find_token_end(p, end);
    while (p != end && !is_separator(*p))
      p = find_token_end(p + 1, end);
    if (args.count == max_args) {
      ++args.count;
      break;
    }
    args.at[args.count++] = {start, static_cast<size_t>(p - start)};
  }
  return args;
}

/// Of more arguments than a PUB may have: those before the sizes are its subject, which has blanks.
arg_list join_subject(std::string_view arg, size_t sizes) {
  constexpr std::string_view blanks = " \t";
  arg_list args;
  args.count = sizes + 1;
  for (size_t i = sizes; i > 0; --i) {
    arg = arg.substr(0, arg.find_last_not_of(blanks) + 1);
    const size_t start = arg.find_last_of(blanks) + 1;
    args.at[i] = arg.substr(start);
    arg = arg.substr(0, start);
  }
  args.at[0] = arg.substr(0, arg.find_last_not_of(blanks) + 1);
  return args;
}

/// A subject that holds a line end would break the lines of those it is delivered to.
bool breaks_lines(std::string_view token) {
  return token.find_first_of("\r\n") != std::string_view::npos;
}

void read_pub(std::string_view in, size_t body, bool headers, const parser_limits& limits,
              op& out) {
  if (headers && !limits.headers) return fail(violation::headers_unsupported, out);
  arg_list args = split(out.argument, is_blank);
  const size_t sizes = headers ? 2 : 1;
  if (args.count < sizes + 1) return fail(violation::bad_arguments, out);
  const bool spaced = args.count > sizes + 2;
  if (spaced) args = join_subject(out.argument, sizes);
  out.subject = args.at[0];
  out.reply = args.count == sizes + 2 ? args.at[1] : std::string_view{};
  if (breaks_lines(out.subject) || breaks_lines(out.reply)) {
    return fail(violation::bad_arguments, out);
  }
  const int64_t size = parse_size(args.at[args.count - 1]);
  const int64_t header_bytes = headers ? parse_size(args.at[args.count - 2]) : -1;
  if (headers && (header_bytes < 0 || size < 0 || header_bytes > size)) {
    return fail(violation::bad_header_size, out);
  }
  if (size < 0) return fail(violation::bad_arguments, out);
  if (limits.max_payload >= 0 && size > limits.max_payload) {
    return fail(violation::payload_too_large, out);
  }
  out.header_bytes = static_cast<int32_t>(header_bytes);
  finish_pub(in, body, static_cast<size_t>(size), out);
  if (spaced && out.kind == op_kind::pub) out.kind = op_kind::spaced_pub;
  // No payload ends where the last argument says, so that was no size.
  else if (spaced && out.kind != op_kind::need_more) fail(violation::bad_arguments, out);
}

void read_sub(size_t line_bytes, op& out) {
  const arg_list args = split(out.argument, is_blank_or_line_end);
  if (args.count != 2 && args.count != 3) return fail(violation::bad_arguments, out);
  out.subject = args.at[0];
  out.queue = args.count == 3 ? args.at[1] : std::string_view{};
  out.sid = args.at[args.count - 1];
  finish(op_kind::sub, line_bytes, out);
}

void read_unsub(size_t line_bytes, op& out) {
  const arg_list args = split(out.argument, is_blank_or_line_end);
  if (args.count != 1 && args.count != 2) return fail(violation::bad_arguments, out);
  out.sid = args.at[0];
  // A malformed maximum counts as none, as in Go.
  out.max = args.count == 2 ? std::max<int64_t>(parse_size(args.at[1]), 0) : 0;
  finish(op_kind::unsub, line_bytes, out);
}

/// Finds the row whose name `in` starts with. nullptr with `partial` set: `in` ends inside a name.
const op_rule* match_name(std::string_view in, connection_kind kind, bool& partial) {
  partial = false;
  for (const op_rule& rule : op_table) {
    if (!may_send(kind, rule)) continue;
    const name_match match = match_op_name(in, rule.name);
    if (match == name_match::whole) return &rule;
    partial = partial || match == name_match::partial;
  }
  return nullptr;
}

[[gnu::noinline]] void general_op(std::string_view in, const parser_limits& limits, op& out) {
  bool partial = false;
  const op_rule* const rule = match_name(in, limits.kind, partial);
  if (rule == nullptr) return partial ? wait(0, out) : fail(violation::unknown_op, out);

  control_line line;
  const size_t bound = control_line_bound(rule->kind, limits);
  switch (read_control_line(in, rule->name.size(), rule->line, bound, line)) {
  case line_state::incomplete:
    return wait(0, out);
  case line_state::unknown_op:
    return fail(violation::unknown_op, out);
  case line_state::too_long:
    return fail(violation::control_line_too_long, out);
  case line_state::whole:
    break;
  }
  out.argument = line.argument;
  switch (rule->kind) {
  case op_kind::pub:
    return read_pub(in, line.bytes, rule->headers, limits, out);
  case op_kind::sub:
    return read_sub(line.bytes, out);
  case op_kind::unsub:
    return read_unsub(line.bytes, out);
  default:
    return finish(rule->kind, line.bytes, out);
  }
}

static_assert(may_send(connection_kind::client, op_table[0]) && op_table[0].name == "PUB");

} // namespace

[[gnu::flatten]] void next_op(std::string_view in, const parser_limits& limits, op& out) {
  if (limits.kind == connection_kind::client && fast_op(in, limits, out)) return;
  if (in.empty()) return wait(0, out);
  general_op(in, limits, out);
}

} // namespace troupe
