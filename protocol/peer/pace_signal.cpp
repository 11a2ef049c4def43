#include "protocol/peer/pace_signal.hpp"

#include <array>
#include <charconv>
#include <initializer_list>

namespace troupe {
namespace {

using signal_kind = pace_signal::kind;

std::string signal_text(char mark, std::initializer_list<uint32_t> numbers) {
  std::string text(1, mark);
  for (const uint32_t number : numbers)
    text.append(text.size() > 1 ? " " : "").append(std::to_string(number));
  return text;
}

std::string signal_text(const pace_signal& s) {
  switch (s.what) {
  case signal_kind::publisher:
    return signal_text('@', {s.number, static_cast<uint32_t>(s.hurry)});
  case signal_kind::notice:
    return signal_text('!', {s.number, static_cast<uint32_t>(s.notice.what), s.notice.reader});
  case signal_kind::ask_for_names:
    return signal_text('?', {0});
  case signal_kind::ask_for_interest:
    return signal_text('=', {0});
  case signal_kind::renewal:
    return signal_text('+', {flow_count});
  }
  return {};
}

using signal_numbers = std::array<uint32_t, 3>;

/// How many there are; 0: the text is no such list.
size_t read_signal_numbers(std::string_view text, signal_numbers& out) {
  const char* at = text.data();
  const char* const end = at + text.size();
  for (size_t count = 1; count <= out.size(); ++count) {
    const auto got = std::from_chars(at, end, out[count - 1]);
    if (got.ec != std::errc{}) return 0;
    if (got.ptr == end) return count;
    if (*got.ptr != ' ') return 0;
    at = got.ptr + 1;
  }
  return 0;
}

} // namespace

std::string pace_line(const pace_signal& signal, std::string_view account, bool is_leaf_line) {
  const std::string text = signal_text(signal);
  std::string line = is_leaf_line ? "LMSG " : "RMSG ";
  if (!account.empty()) line.append(account).append(" ");
  line.append(pace_subject).append(" ").append(std::to_string(text.size()));
  return line.append("\r\n").append(text).append("\r\n");
}

std::optional<pace_signal> read_pace_signal(const peer_op& message) {
  if (message.subject != pace_subject || message.payload.empty()) return std::nullopt;
  const char mark = message.payload.front();
  signal_numbers n{};
  const size_t count = read_signal_numbers(message.payload.substr(1), n);
  const bool is_name = n[0] >= flow_count && n[0] < publisher_name_bound;
  if (mark == '@' && count == 2 && (is_name || n[0] == 0)
      && n[1] <= static_cast<uint32_t>(haste::unpaced))
    return pace_signal{signal_kind::publisher, n[0], static_cast<haste>(n[1])};
  if (mark == '!' && count == 3 && is_name && n[1] <= static_cast<uint32_t>(pace_order::kept_up))
    return pace_signal{
        signal_kind::notice, n[0], haste::none, {static_cast<pace_order>(n[1]), n[2]}};
  if (count != 1) return std::nullopt;
  if (mark == '=') return pace_signal{signal_kind::ask_for_interest};
  if (mark == '?') return pace_signal{signal_kind::ask_for_names};
  if (mark == '+' && n[0] == flow_count) return pace_signal{signal_kind::renewal};
  return std::nullopt;
}

} // namespace troupe
