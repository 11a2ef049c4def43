#include "actors/jetstream/source/source_progress.hpp"

#include <algorithm>

namespace troupe::jetstream {

bool source_progress::is_moved_back() const {
  return state.edit != source_edit::none && state.at.anchor.sequence > state.at.sequence
         && replaced_.has_anchor(state.key, state.at.anchor);
}

history_position source_progress::position_to_check() const {
  return is_moved_back() ? history_position{state.at.anchor.sequence, state.at.anchor} : state.at;
}

void source_progress::on_consumer(std::uint64_t starts_after, bool is_durable) {
  check = history_check(position_to_check(), starts_after);
  checked_ = state.at.sequence;
  starts_after_ = starts_after;
  is_durable_ = is_durable;
  if (state.edit == source_edit::none) return;
  // One confirmation covers all earlier deliveries, also those of the subjects that are new.
  if (state.edit == source_edit::pending && is_durable) {
    state.at.sequence = std::min(state.at.sequence, starts_after);
    state.since = std::max(state.since, state.at.sequence);
  }
  const std::uint64_t never_again = is_durable ? starts_after : state.at.sequence;
  state.edit = never_again < replaced_.end_for(state.key) ? source_edit::begun : source_edit::none;
}

void source_progress::on_message(const history_anchor& message) {
  // Only an old image takes a floor back that the origin has reported, whatever its messages are.
  if (is_durable_ && message.sequence <= state.since && message.time != state.at.anchor.time) {
    check = history_check({state.since}, starts_after_);
    check.on_end(0);
  }
  check.on_message(message);
}

bool source_progress::wants(const history_anchor& message, std::string_view subject) const {
  if (message.sequence <= state.at.sequence) return false;
  // No check reaches beyond the position, so a time before the anchor's counts as a new history.
  const history_anchor& anchor = state.at.anchor;
  const bool is_doubtful =
      message.sequence > std::max(checked_, anchor.sequence) && message.time < anchor.time;
  // The verdict `rewound` would have the source copy a new message a second time.
  const bool awaits_anchor = check.result() == history_check::verdict::undecided && is_moved_back();
  return state.edit == source_edit::none || is_doubtful
         || !replaced_.has_copied(state.key, message, subject,
                                  awaits_anchor ? anchor.sequence : checked_);
}

void source_progress::pass(const history_anchor& message) {
  if (message.sequence < state.at.sequence) return;
  state.at.sequence = message.sequence;
  if (check.result() == history_check::verdict::same && !is_moved_back()) state.at.anchor = message;
}

bool source_progress::rewind() {
  // Times cannot prove which of a durable consumer's messages are old, since the origin's clock may
  // have gone back with it. The source copies them all rather than confirm one that it lacks.
  const bool knows_place = is_durable_ || check.are_times_usable();
  const std::uint64_t place = knows_place ? std::min(check.undoubted(), checked_) : 0;
  state.at = {place,
              place > 0 ? history_anchor{place + 1, state.at.anchor.time} : history_anchor{}};
  state.edit = source_edit::none;
  state.since = std::min(state.since, place);
  check = history_check();
  return place == starts_after_;
}

void source_progress::start_over() {
  state.at = {};
  state.since = 0;
  state.identity.clear();
  state.edit = source_edit::none;
}

} // namespace troupe::jetstream
