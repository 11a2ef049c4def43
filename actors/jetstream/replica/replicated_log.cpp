#include "actors/jetstream/replica/replicated_log.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace troupe::jetstream {
namespace {

constexpr std::chrono::milliseconds ack_entry_delay{20};
/// A slow reader gets so much more before its consumer hears of it.
constexpr std::size_t most_held_bytes = 1 << 20;

/// Without PubAcks: the bound on unwritten messages covers these.
std::size_t held_bytes_of(const turn_output& turn) {
  std::size_t bytes = turn.messages.bytes();
  turn.answers.for_each(
      [&bytes](answer_kind kind, std::string_view, std::string_view, std::string_view body) {
        if (kind == answer_kind::only_if_committed) bytes += body.size();
      });
  return bytes;
}

} // namespace

void replicated_log::touch_log(nanos now) {
  entry_at_ = std::min(entry_at_, now + ack_entry_delay);
  files_.touch_readers(now);
}

void replicated_log::stage_alone(const std::function<void()>& change) {
  if (!end_entry_()) return;
  change();
  end_entry_();
}

bool replicated_log::takes_deliveries() const {
  return !is_paused_ && held_bytes_ + open_.messages.bytes() < most_held_bytes;
}

bool replicated_log::wants_consumer_entry(nanos now) const {
  return now >= entry_at_ || !open_.answers.empty() || !open_.messages.empty();
}

void replicated_log::seal(const turn_end& end, nanos now) {
  if (end.has_entry || now >= entry_at_) entry_at_ = nanos::max();
  if (!end.has_entry && open_.answers.empty() && open_.messages.empty()) return;
  if (turns_.empty()) progress_at_ = now;
  held_bytes_ += held_bytes_of(open_);
  turns_.push_back({end, std::exchange(open_, {})});
}

std::optional<turn_output> replicated_log::take_ready(raft::log_index committed,
                                                      std::uint64_t round, nanos now) {
  if (turns_.empty()) return std::nullopt;
  waiting_turn& oldest = turns_.front();
  if (oldest.end.after > committed || oldest.end.round > round) return std::nullopt;
  committed_ = oldest.end.last;
  progress_at_ = now;
  held_bytes_ -= held_bytes_of(oldest.output);
  turn_output out = std::move(oldest.output);
  turns_.pop_front();
  return out;
}

held_answers replicated_log::give_up() {
  held_answers all;
  for (const waiting_turn& turn : std::exchange(turns_, {}))
    all.append(turn.output.answers);
  all.append(std::exchange(open_, {}).answers);
  held_bytes_ = 0;
  return all;
}

bool replicated_log::has_uncommitted_entries() const {
  return std::ranges::any_of(turns_, [](const waiting_turn& turn) { return turn.end.has_entry; });
}

} // namespace troupe::jetstream
