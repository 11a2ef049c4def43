#include "protocol/mqtt/will_condition.hpp"

#include <algorithm>
#include <charconv>

#include "protocol/headers.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/text.hpp"

namespace troupe::mqtt {

namespace {

constexpr std::string_view will_header = "Nmqtt-Will";
/// A write that seems to have travelled longer than this shows a wrong clock.
constexpr int64_t max_transit_ms = 60'000;
/// An earlier leader of the stream may have had a clock that is so far ahead.
constexpr int64_t max_clock_lead_ms = 2000;
constexpr int64_t latest_will_ms = int64_t{1} << 60;

/// Takes a number and the blank behind it from the front of `text`.
template <class T>
bool take_number(std::string_view& text, T& out) {
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), out);
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  if (text.starts_with(' ')) text.remove_prefix(1);
  return failure == std::errc{};
}

} // namespace

std::string with_will_condition(std::string_view block, const will_condition& condition) {
  return add_header(block, will_header,
                    std::to_string(condition.connection) + ' ' + std::to_string(condition.due_ms)
                        + ' ' + std::to_string(condition.sent_ms));
}

std::string without_will_condition(std::string_view block) {
  return remove_header(block, will_header);
}

std::optional<will_condition> will_condition_of(std::string_view block) {
  std::string_view text = find_header(block, will_header).value_or("");
  will_condition found;
  const auto take_time = [&text](int64_t& ms) {
    return take_number(text, ms) && ms >= 0 && ms <= latest_will_ms;
  };
  if (!take_number(text, found.connection) || !take_time(found.due_ms) || !take_time(found.sent_ms))
    return std::nullopt;
  return found;
}

std::string without_will_lines(std::string_view block) {
  return without_connection(without_will_condition(block));
}

size_t will_lines_bytes(std::string_view block) {
  return std::min(block.size() - without_will_lines(block).size(), will_condition_line_bytes);
}

bool supersedes_will(std::string_view record_block, int64_t stored_ms, const will_condition& will,
                     int64_t now_ms) {
  if (find_header(record_block, will_header) || may_be_of_connection(record_block, will.connection))
    return false;
  // With clocks that disagree, only the will's age at its sending is known.
  const int64_t transit_ms = now_ms - will.sent_ms;
  const bool clocks_agree = transit_ms >= 0 && transit_ms <= max_transit_ms;
  return stored_ms > will.due_ms + (clocks_agree ? 0 : transit_ms)
         && stored_ms <= now_ms + max_clock_lead_ms;
}

std::string describe_superseded_will(std::string_view subject) {
  return "a late will is dropped, since its topic has a newer message; last on \""
         + percent_encoded(subject.substr(0, 100), [](char c) { return c < ' ' || c == '"'; })
         + '"';
}

} // namespace troupe::mqtt
