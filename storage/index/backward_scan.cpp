#include "storage/index/backward_scan.hpp"

#include <algorithm>
#include <string_view>

namespace troupe::storage {

uint64_t backward_scan::price(const message_index& index, stream_seq from) {
  const uint64_t sequences = std::max(from, index.marks.next) - from;
  return sequences < max_sequences ? sequences / message_index::slots_per_step
                                   : subject_walk::unlimited;
}

std::optional<backward_scan> backward_scan::take_over(subject_walk& walk,
                                                      const message_index& index, stream_seq from,
                                                      change_reports told) {
  const uint64_t words = std::min(max_sequences, std::max(from, index.marks.next) - from) / 64;
  const auto others = static_cast<uint64_t>(index.scans.use_count() - 1);
  const bool has_room = words * others <= index.messages();
  walk.limit_messages(has_room ? subject_walk::unlimited : price(index, from));
  return has_room ? std::optional{backward_scan{index, from, told}} : std::nullopt;
}

backward_scan::backward_scan(const message_index& index, stream_seq from, change_reports told)
    : counted_(index.scans), from_(std::max(from, stream_seq{1})), position_(from_), told_(told),
      relinks_(relinks(index)) {}

uint64_t backward_scan::relinks(const message_index& index) const {
  // A cut leaves a chain without the `last` that the scan has noted. So does the unlinking of that
  // `last` as a bridge, but then the chain leads to a new message, which on_append() has noted.
  return index.cut_chains() + (told_ == change_reports::reported ? 0 : index.unlinked_bridges());
}

backward_scan::outcome backward_scan::advance(const message_index& index,
                                              const subject_filters& filters, size_t at_most,
                                              const std::function<void(stream_seq)>& found) {
  const uint64_t began = index.steps;
  if (relinks(index) != relinks_) return outcome::given_up;
  has_lasts_ = has_lasts_ || note_lasts(index, filters, at_most);
  if (is_too_long_) return outcome::given_up;
  if (!has_lasts_) return outcome::more;
  while (position_ > from_) {
    const uint64_t used = index.steps - began;
    if (used > 0 && used >= at_most) return outcome::more;
    scan_segment(index, at_most - used, found);
  }
  return outcome::done;
}

bool backward_scan::note_lasts(const message_index& index, const subject_filters& filters,
                               size_t at_most) {
  const auto begin = [this](std::string_view, const subject_walk::entry& e) {
    note_match(e.last);
    return false;
  };
  return walk_.advance(
      index, filters, at_most, begin, [](stream_seq) { return false; },
      [](std::string_view, const subject_walk::entry&) {});
}

[[gnu::flatten]] void backward_scan::scan_segment(const message_index& index, size_t at_most,
                                                  const std::function<void(stream_seq)>& found) {
  constexpr size_t slots_per_step = message_index::slots_per_step;
  const segment_index& slots = (*index.segment_from(position_ - 1))->index;
  const size_t low = slots.find_from(from_), high = slots.find_from(position_);
  const size_t steps = std::clamp<size_t>(at_most, 1, (high - low) / slots_per_step + 1);
  const size_t stop = high - std::min(high - low, steps * slots_per_step);
  index.steps += steps;
  // Removed slots take part: a bridge passes the match on to the message before it.
  for (size_t slot = high; slot-- > stop;) {
    const stream_seq sequence = slots.sequence(slot);
    if (!is_match(sequence) && !is_match(slots.next_of_subject(slot))) continue;
    note_match(sequence);
    if (slots.live(slot)) found(sequence);
  }
  if (stop > low) position_ = slots.sequence(stop);
  else if (slots.first() < position_) position_ = std::max(from_, slots.first());
  else position_ = from_; // the earlier segments are gone
}

void backward_scan::note_match(stream_seq sequence) {
  if (sequence < from_) return;
  const uint64_t bit = sequence - from_;
  if (bit >= max_sequences) {
    is_too_long_ = true;
    return;
  }
  if (bit / 64 >= matches_.size()) matches_.resize(bit / 64 + 1);
  matches_[bit / 64] |= uint64_t{1} << bit % 64;
  if (!has_lasts_) position_ = std::max(position_, sequence + 1);
}

} // namespace troupe::storage
