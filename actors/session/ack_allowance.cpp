#include "actors/session/ack_allowance.hpp"

#include <algorithm>

#include "protocol/jetstream/ack_body.hpp"

namespace troupe {
namespace {

/// An ack subject without its five numbers; empty for any other subject.
std::string_view consumer_prefix_of(std::string_view subject) {
  constexpr std::size_t numbers = 5, most_digits = 20, longest_subject = 1024;
  if (!subject.starts_with("$JS.ACK.") || subject.size() > longest_subject) return {};
  for (std::size_t i = 0; i < numbers; ++i) {
    std::size_t digits = 0;
    for (; subject.back() >= '0' && subject.back() <= '9'; ++digits)
      subject.remove_suffix(1);
    if (digits == 0 || digits > most_digits || subject.back() != '.') return {};
    subject.remove_suffix(1);
  }
  return subject;
}

} // namespace

void ack_allowance::on_delivered(std::string_view reply) {
  const std::string_view prefix = consumer_prefix_of(reply);
  if (prefix.empty()) return;
  auto at = by_prefix_.find(prefix);
  if (at == by_prefix_.end()) {
    if (by_prefix_.size() == most_consumers)
      by_prefix_.erase(std::ranges::min_element(
          by_prefix_, {}, [](const auto& one) { return one.second.last_delivery; }));
    at = by_prefix_.try_emplace(std::string(prefix)).first;
  }
  allowance& left = at->second;
  left = {std::min(left.acks + 1, most_saved), std::min(left.progress + 1, most_saved),
          ++deliveries_};
}

bool ack_allowance::take(std::string_view subject, std::string_view reply,
                         std::string_view payload) {
  constexpr std::size_t longest_reply = 128, longest_payload = 40; // an inbox; a NAK with its delay
  if (reply.size() > longest_reply || payload.size() > longest_payload) return false;
  const auto at = by_prefix_.find(consumer_prefix_of(subject));
  if (at == by_prefix_.end()) return false;
  const ack_body body = parse_ack(payload);
  if (body.kind == ack_kind::unknown || body.bad_delay || !body.argument.empty()) return false;
  // Its delivery would free the next NAK, at any speed.
  if (body.kind == ack_kind::nak
      && body.delay.value_or(std::chrono::seconds(0)) < std::chrono::seconds(1))
    return false;
  std::uint32_t& left = body.kind == ack_kind::progress ? at->second.progress : at->second.acks;
  if (left == 0) return false;
  --left;
  return true;
}

} // namespace troupe
