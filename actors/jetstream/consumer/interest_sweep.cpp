#include "actors/jetstream/consumer/interest_sweep.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

interest_sweep::interest_sweep(std::string filter, stream_seq end,
                               const storage::stream_store& store, filter_groups& consumers)
    : filter_(std::move(filter)), end_(end) {
  constexpr std::uint64_t subjects_per_read = 16;
  const storage::store_state all = store.totals();
  const auto covers = [this](const std::string& theirs) {
    return is_subset_match(filter_, theirs);
  };
  consumers.any_of(filter_, [&](const consumer_core* one) {
    const message_cursor& cursor = one->cursor();
    if (cursor.position() < end_ && std::ranges::any_of(cursor.filters(), covers))
      end_ = cursor.position();
    return end_ <= all.first;
  });
  reads_messages_ = std::max(end_, all.first) - all.first <= all.subjects / subjects_per_read;
}

storage::step_result interest_sweep::advance(stream_core& stream, filter_groups& consumers,
                                             std::size_t at_most) {
  return reads_messages_ ? by_sequence(stream, consumers, at_most)
                         : by_subject(stream, consumers, at_most);
}

storage::step_result interest_sweep::by_sequence(stream_core& stream, filter_groups& consumers,
                                                 std::size_t at_most) {
  const storage::stream_store& store = stream.store();
  for (; at_most > 0; --at_most, ++next_) {
    next_ = store.next_live(next_);
    if (next_ >= end_) return {true};
    const auto message = store.read(next_);
    if (would_wait(message)) return {false, next_};
    if (!message) continue;
    const std::string subject{message->subject};
    if (consumers.needing(subject, next_) != nullptr) continue;
    if (const auto missing = stream.remove_acked(next_, subject).needs_read)
      return {false, missing};
  }
  return {};
}

storage::step_result interest_sweep::by_subject(stream_core& stream, filter_groups& consumers,
                                                std::size_t at_most) {
  constexpr std::size_t listed_at_once = 32;
  const auto list = [&](std::string_view subject, const storage::subject_total& total) {
    const bool stays = total.messages == 1
                       && (total.last >= end_ || consumers.needing(subject, total.last) != nullptr);
    if (stays) return;
    // A publisher may use `*` or `>` as a token. As a filter, that would find other subjects too.
    if (has_wildcard(subject)) reads_messages_ = true;
    else subjects_.emplace_back(subject);
  };
  for (std::size_t used = 0; used < at_most && !reads_messages_; ++used) {
    if (pass_) {
      if (const auto missing = follow_subject(stream, consumers)) return {false, missing};
    } else if (!subjects_.empty()) {
      pass_.emplace(subject_pass{storage::subject_filters{{std::move(subjects_.front())}}});
      subjects_.pop_front();
    } else if (is_listed_) {
      return {true};
    } else {
      const storage::step_result step =
          stream.store().subjects(filter_, unlisted_, listed_at_once, list);
      if (step.needs_read) return step;
      is_listed_ = step.is_done;
      used += listed_at_once;
    }
  }
  return {};
}

std::optional<stream_seq> interest_sweep::follow_subject(stream_core& stream,
                                                         filter_groups& consumers) {
  using enum storage::search_result::outcome;
  constexpr std::size_t steps_of_search = 32;
  const storage::stream_store& store = stream.store();
  const storage::search_result next =
      pass_->messages.next(store, pass_->subject, pass_->next, steps_of_search);
  pass_->next = next.sequence;
  if (next.what == needs_read) return next.sequence;
  if (next.what == more) return std::nullopt;
  if (next.what == none || next.sequence >= end_) {
    pass_.reset();
    return std::nullopt;
  }
  pass_->messages.on_taken(store, pass_->subject, next.sequence);
  const std::string& subject = pass_->subject.texts().front();
  const consumer_core* const keeper = consumers.needing(subject, next.sequence);
  if (keeper == nullptr)
    if (const auto missing = stream.remove_acked(next.sequence, subject).needs_read) return missing;
  if (keeper != nullptr && keeper->cursor().position() <= next.sequence) pass_.reset();
  else ++pass_->next;
  return std::nullopt;
}

} // namespace troupe::jetstream
