// The values that publishers send to streams, as two lines of text.
//   schedules     the next occurrence is later, and the same from any time before it
//   counters      a + b - b is a, short sums agree with integers, each stored counter can be
//   updated fast batches  a reply subject that is written from the parsed one parses the same
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/counter.hpp"
#include "protocol/jetstream/fast_batch.hpp"
#include "protocol/jetstream/schedule_pattern.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/text_list.hpp"

using namespace troupe;

namespace {

void check_schedule(std::string_view text) {
  constexpr int64_t now = 1'767'225'600'123'456'789;
  const utc_offset zone = [](int64_t s) { return s / 9'000'000 % 2 * 1800; };
  const auto pattern = schedule_pattern::parse(text);
  const auto next = pattern && pattern->repeats() ? pattern->next(now, now, zone) : std::nullopt;
  if (!next) return;
  if (*next <= now) __builtin_trap();
  for (const int64_t from : {now + (*next - now) / 2, *next - 1})
    if (pattern->next(now, from, zone) != next) __builtin_trap();
}

void check_counter(const std::string& a, const std::string& b) {
  const std::string sum = add_counter_numbers(a, b);
  if (subtract_counter_numbers(sum, b) != add_counter_numbers(a, "0")) __builtin_trap();
  if (is_counter_number(a) && is_counter_number(b) && a.size() < 18 && b.size() < 18
      && sum != std::to_string(std::stoll(a) + std::stoll(b)))
    __builtin_trap();
  const std::string plain = "NATS/1.0\r\nNats-Incr: 0\r\n\r\n", body = R"({"val":")" + sum + "\"}";
  const std::string sourced = "NATS/1.0\r\nNats-Incr: 1\r\nNats-Stream-Source: " + a + "\r\n\r\n";
  const std::string last = "NATS/1.0\r\nNats-Counter-Sources: " + b + "\r\n\r\n";
  const auto first = update_counter("s", {sourced, body}, counter_message{last, body});
  if (!first) return;
  const auto second =
      update_counter("s", {plain, ""}, counter_message{first->headers, first->body});
  if (!second || second->value != first->value) __builtin_trap();
}

void check_fast_batch(std::string_view text) {
  const auto reply = parse_fast_batch_reply(text);
  if (!reply) return;
  const std::string again = "i." + std::string(reply->id) + "." + std::to_string(reply->max_window)
                            + (reply->allows_gaps ? ".ok." : ".fail.") + std::to_string(reply->seq)
                            + "." + std::to_string(static_cast<int>(reply->what)) + ".$FI";
  if (reply->max_window == 0 || parse_fast_batch_reply(again) != reply) __builtin_trap();
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view rest{reinterpret_cast<const char*>(data), size};
  const std::string first{take_field(rest, '\n')};
  check_schedule(first);
  check_counter(first, std::string(take_field(rest, '\n')));
  check_fast_batch(first);
  check_fast_batch(
      imported_fast_batch_reply("NATS/1.0\r\nNats-Request-Info: " + first + "\r\n\r\n"));
  return 0;
}
