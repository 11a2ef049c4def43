#include "actors/jetstream/replica/transfer_receiver.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {
namespace {

constexpr std::chrono::nanoseconds least_patience = std::chrono::milliseconds{700};
constexpr std::chrono::nanoseconds most_patience = std::chrono::seconds{20};
/// The copies of a smaller slice load no link, and its delay is rather that of a lost request.
constexpr std::size_t least_timed_slice_bytes = 256 * 1024;

/// One slice is under way at a time, so a distant leader needs larger ones. A near one keeps its
/// turns short, and a slow link stays free for other messages.
std::uint32_t next_slice_size(std::uint32_t mebibytes, std::chrono::nanoseconds took) {
  using namespace std::chrono_literals;
  if (took < 40ms || took > 600ms) return std::max(mebibytes / 2, 1U);
  return took > 300ms || took < 80ms ? mebibytes
                                     : std::min(2 * mebibytes, slice_request::most_mebibytes);
}

} // namespace

std::optional<replica_note> transfer_receiver::take_request(const storage::stream_store& store,
                                                            nanos now) {
  if (now < ask_at_) return std::nullopt;
  if (ask_at_ == nanos::min()) {
    // A slice that is only slow comes once more for each repetition, and the copies delay the next
    // one further. So the patience follows the time that the last slice took.
    patience_ = was_slice_large_
                    ? std::clamp(2 * (now - first_asked_), least_patience, most_patience)
                    : least_patience;
    if (was_slice_large_ && head_) mebibytes_ = next_slice_size(mebibytes_, now - first_asked_);
    first_asked_ = now;
  }
  ask_at_ = now + patience_;
  if (!head_) return pieces_.request(id_);
  return slice_request{id_, head_->at.index, next_, store.totals().last, head_->last, mebibytes_};
}

std::optional<replica_note> transfer_receiver::on_piece(const note_piece& piece) {
  if (head_ || !pieces_.add(piece)) return std::nullopt;
  if (const auto whole = pieces_.take()) return decode_note(*whole);
  was_slice_large_ = true;
  ask_at_ = nanos::min();
  return std::nullopt;
}

void transfer_receiver::on_note(replica_note note) {
  if (auto* head = std::get_if<head_note>(&note); head != nullptr) {
    if (head->transfer != id_ || head_) return;
    head_ = std::move(*head);
    log_end_ = head_->log_end;
    cold_ = storage::format::find_cold_range(head_->snapshot);
    awaits_cold_ = cold_.has_value();
    next_ = stream_seq{1}; // it may lack the ids of the messages before its first
    ask_at_ = next_ > head_->last ? nanos::max() : nanos::min();
  } else if (auto* slice = std::get_if<slice_note>(&note); slice != nullptr) {
    if (slice->transfer != id_ || !head_ || slice_ || is_installed_ || slice->from != next_
        || slice->next <= next_)
      return;
    slice_ = std::move(*slice);
    progress_ = 0;
    was_slice_large_ = slice_->bytes.size() >= least_timed_slice_bytes;
    log_end_ = std::max(log_end_, slice_->log_end);
    ask_at_ = nanos::max();
  }
}

result<storage::slice_comparison> transfer_receiver::compare(const storage::stream_store& store,
                                                             bool is_behind) {
  if (head_ && compared_ == stream_seq{}) {
    std::string difference = is_behind ? compare_snapshot(store, head_->snapshot) : "";
    if (!difference.empty()) return storage::slice_comparison{std::move(difference)};
    compared_ = next_;
  }
  if (!slice_ || compared_ == slice_->next) return storage::slice_comparison{};
  auto found = compare_slice(store, slice_->bytes, slice_->from, slice_->next, is_behind);
  if (found && found->difference.empty() && !found->needs_read) compared_ = slice_->next;
  return found;
}

result<storage::search_result> transfer_receiver::advance(storage::replica_files& files,
                                                          const storage::apply_listener& listener) {
  using outcome = storage::search_result::outcome;
  awaits_cold_ = awaits_cold_ && files.lacks(*cold_);
  if (awaits_cold_) return storage::search_result{};
  if (slice_) {
    const auto range = storage::format::find_cold_range(slice_->bytes);
    if (range && (!cold_ || cold_->mark < range->mark)) cold_ = range;
    auto step = files.apply_slice(slice_->bytes, progress_, listener);
    if (step && step->what == outcome::found) {
      awaits_cold_ = range && files.lacks(*range);
      if (awaits_cold_) return storage::search_result{};
      return error{errc::io_failed, "this replica lacks cold messages of the leader"};
    }
    if (!step || step->what != outcome::none) return step;
    next_ = slice_->next;
    slice_.reset();
    if (next_ <= head_->last) ask_at_ = nanos::min();
  }
  if (!head_ || next_ <= head_->last || is_installed_) return storage::search_result{};
  awaits_cold_ = cold_ && files.lacks(*cold_);
  if (awaits_cold_) return storage::search_result{};
  const auto missing = files.install(head_->at, head_->snapshot);
  if (!missing) return missing.error();
  if (*missing) return storage::search_result{outcome::needs_read, **missing};
  is_installed_ = true;
  return storage::search_result{outcome::found};
}

} // namespace troupe::jetstream
