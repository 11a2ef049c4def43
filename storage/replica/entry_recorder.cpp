#include "storage/replica/entry_recorder.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"
#include "storage/replica/entry_format.hpp"

namespace troupe::storage {
namespace {

/// For the digest and a few changes of consumers.
constexpr size_t entry_end_bytes = 64;
constexpr size_t most_expected_bytes = 1 << 20;

} // namespace

void entry_recorder::on_append(const message_view& message) {
  if (effects_.empty()) effects_.reserve(expected_bytes_);
  format::put_message(effects_, message);
  ++messages_;
}

void entry_recorder::on_skip(sequence_range skipped, int64_t time) {
  format::put_skip(effects_, skipped, time);
}

void entry_recorder::on_remove(stream_seq sequence, std::string_view subject, bool erase,
                               bool is_paged) {
  paged_removals_ += is_paged ? 1 : 0;
  format::put_removal(effects_, sequence, subject, erase);
  if (erase) erased_.push_back(sequence);
}

void entry_recorder::on_remove_before(stream_seq sequence, stream_seq next) {
  // Behind the end it uses up sequences, which cannot wait.
  if (sequence > next) format::put_first(effects_, sequence);
  else first_ = sequence;
}

void entry_recorder::on_id(std::string_view id, stream_seq sequence, int64_t time) {
  format::put_id(effects_, id, sequence, time);
}

void entry_recorder::on_cold(const cold_change& change) {
  // The change may rely on the front's removal: an order does for an expired row.
  if (first_ != stream_seq{}) format::put_first(effects_, std::exchange(first_, {}));
  format::put_cold(effects_, change);
  has_cold_change_ = true;
  if (std::holds_alternative<cold_stored>(change)) stored_bytes_ = effects_.size();
  if (!std::holds_alternative<cold_removed>(change)) return;
  has_cold_removal_ = true;
  ++paged_removals_;
  if (const auto erased = erased_by(change)) erased_.push_back(*erased);
}

std::string entry_recorder::take() {
  has_cold_removal_ = false;
  if (first_ != stream_seq{}) format::put_first(effects_, std::exchange(first_, {}));
  invariant(stored_bytes_ == 0 || stored_bytes_ == effects_.size());
  stored_bytes_ = 0;
  if (const size_t size = effects_.size(); size > 0)
    expected_bytes_ = std::min(size + size / 8 + entry_end_bytes, most_expected_bytes);
  messages_ = paged_removals_ = 0;
  return std::exchange(effects_, {});
}

} // namespace troupe::storage
