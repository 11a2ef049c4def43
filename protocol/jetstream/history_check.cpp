#include "protocol/jetstream/history_check.hpp"

#include <array>
#include <charconv>

namespace troupe {
namespace {

/// Reads exactly N numbers that are not negative, with one space between two.
template <size_t N>
std::optional<std::array<int64_t, N>> read_history_numbers(std::string_view text) {
  std::array<int64_t, N> numbers{};
  const char *at = text.data(), *const end = at + text.size();
  for (size_t n = 0; n < N; ++n) {
    if (n > 0 && (at == end || *at++ != ' ')) return std::nullopt;
    const auto read = std::from_chars(at, end, numbers[n]);
    if (read.ec != std::errc{} || numbers[n] < 0) return std::nullopt;
    at = read.ptr;
  }
  return at == end ? std::optional{numbers} : std::nullopt;
}

} // namespace

std::string to_text(const history_position& at) {
  return std::to_string(at.sequence) + ' ' + std::to_string(at.anchor.sequence) + ' '
         + std::to_string(at.anchor.time);
}

std::string to_text(const history_report& report) {
  return std::to_string(report.last) + ' ' + std::to_string(report.anchor_time) + ' '
         + std::to_string(report.now);
}

std::optional<history_position> read_history_position(std::string_view text) {
  const auto numbers = read_history_numbers<3>(text);
  if (!numbers) return std::nullopt;
  const auto [sequence, anchor, time] = *numbers;
  return history_position{static_cast<uint64_t>(sequence), {static_cast<uint64_t>(anchor), time}};
}

std::optional<history_report> read_history_report(std::string_view text) {
  const auto numbers = read_history_numbers<3>(text);
  if (!numbers) return std::nullopt;
  const auto [last, anchor_time, now] = *numbers;
  return history_report{static_cast<uint64_t>(last), anchor_time, now};
}

history_check::history_check(const history_position& at, uint64_t starts_after)
    : at_(at), undoubted_(starts_after),
      verdict_(at.sequence == 0 ? verdict::same : verdict::undecided),
      are_times_usable_(at.anchor.time != 0) {}

void history_check::on_report(const history_report& report) {
  if (verdict_ != verdict::undecided) return;
  has_report_ = true;
  is_clock_behind_ = report.now != 0 && report.now < at_.anchor.time;
  const bool has_anchor = at_.has_exact_anchor() && report.anchor_time != 0;
  if (has_anchor) compare_anchor(report.anchor_time);
  if (report.last < at_.sequence) verdict_ = verdict::rewound;
  if (has_anchor) conclude();
}

void history_check::on_message(const history_anchor& message) {
  if (verdict_ != verdict::undecided) return;
  const history_anchor& anchor = at_.anchor;
  if (anchor.time != 0 && message.sequence <= at_.sequence && message.sequence <= anchor.sequence) {
    if (message.sequence == anchor.sequence) compare_anchor(message.time);
    has_doubt_ = message.time != anchor.time;
    if (message.time > anchor.time) has_seen_newer_ = true;
    if (message.time == anchor.time) { // the anchor, or a message of its batch
      undoubted_ = message.sequence;
      has_seen_newer_ = false;
    }
  }
  if (message.sequence > anchor.sequence && message.time < anchor.time) is_clock_behind_ = true;
  if (message.sequence >= at_.sequence) conclude();
}

void history_check::on_end(uint64_t last) {
  if (!has_report_) on_report({last});
  conclude();
}

void history_check::conclude() {
  if (verdict_ != verdict::undecided) return;
  verdict_ = has_seen_newer_ || (has_doubt_ && is_clock_behind_) ? verdict::rewound : verdict::same;
}

void history_check::compare_anchor(int64_t time) {
  if (time != at_.anchor.time) verdict_ = verdict::rewound;
  if (time < at_.anchor.time) are_times_usable_ = false;
}

} // namespace troupe
