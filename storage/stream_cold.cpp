// The store's cold messages.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "protocol/invariant.hpp"
#include "storage/cold/cold_object.hpp"
#include "storage/index/paged_search.hpp"
#include "storage/replica/entry_recorder.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

std::ranges::subrange<std::deque<std::shared_ptr<segment>>::const_iterator>
stream_store::cold_segments() const {
  const auto end = index_.first_local();
  return {std::min(index_.segment_from(index_.marks.live), end), end};
}

stream_seq stream_store::coolable_end() const {
  const stream_seq last = index_.last_live();
  const auto is_synced = [](const auto& in) { return in->is_paged() || in->durable >= in->end; };
  const auto at = std::find_if_not(index_.first_local(), index_.segments.cend(), is_synced);
  if (at == index_.segments.end()) return last;
  const segment_index& slots = (*at)->index;
  const auto all = std::views::iota(size_t{0}, slots.slots());
  const auto behind = std::ranges::partition_point(
      all, [&](size_t slot) { return slots.offset(slot) + slots.size(slot) <= (*at)->durable; });
  return std::min(last, behind == all.begin() ? (*at)->first() : slots.sequence(behind[-1]) + 1);
}

attempt<uint64_t> stream_store::local_bytes_until(int64_t time) const {
  uint64_t bytes = 0;
  // Counting messages that are not synced yet would start the upload of a short object.
  const stream_seq synced = coolable_end();
  const stream_seq limit = synced < index_.last_live() ? synced : index_.marks.next;
  for (auto at = index_.first_local(); at != index_.segments.end(); ++at) {
    const segment& in = **at;
    if (in.messages == 0) continue;
    const stream_seq first = std::max(in.first(), index_.marks.live),
                     end = index_.segment_end(first);
    const search_result young = in.last_time > time ? first_in(in, time + 1) : search_result{};
    if (young.what == search_result::outcome::needs_read) return {bytes, young.sequence};
    const stream_seq until = std::clamp(
        limit, first, young.what == search_result::outcome::found ? young.sequence : end);
    if (until == end) {
      bytes += in.bytes;
      continue;
    }
    const double share = static_cast<double>(until - first) / static_cast<double>(end - first);
    return {bytes + static_cast<uint64_t>(share * static_cast<double>(in.bytes))};
  }
  return {bytes};
}

std::function<result<void>()> stream_store::prefetch_cold(stream_seq sequence) const {
  const segment& in = **index_.segment_from(sequence);
  in.cold->is_awaited = false;
  // A search needs only the directory. The removal of a first message needs the time of the next.
  std::vector<std::function<result<place>()>> places;
  if (in.cold->object->has_directory() && contains(sequence)) {
    places.push_back(place_later(sequence));
    if (const auto next = in.gaps->next_message(sequence + 1);
        next && in.gaps->next_message({}) == sequence)
      places.push_back(place_later(*next));
  }
  return [fetch_pages = pages_.take_misses(), places = std::move(places), object = in.cold->object,
          is_withheld = is_page_withheld_]() -> result<void> {
    if (is_withheld) *is_withheld = false;
    if (auto done = fetch_pages(); !done) return done;
    if (const auto directory = object->directory(wait_mode::prefetch); !directory)
      return directory.error();
    std::string buffer;
    for (const auto& locate : places) {
      const result<place> where = locate();
      const auto message = where ? where->read(buffer, wait_mode::prefetch) : where.error();
      if (message) continue;
      const error& why = message.error();
      return error{why.code == errc::unavailable ? why.code : errc::io_failed, why.context};
    }
    return {};
  };
}

void stream_store::apply_own(cold_removed change) {
  const auto applied = apply_cold(std::move(change));
  invariant(applied && !*applied);
}

std::optional<removed> stream_store::remove_cold(stream_seq sequence, std::string subject,
                                                 bool erase) {
  if (!upkeep_.unchain_cold()) return std::nullopt;
  const auto facts = upkeep_.prepare(sequence, subject);
  auto described = facts ? cold_->describe({{sequence, 1}}, subject) : std::nullopt;
  if (!described || (erase && !upkeep_.local_record(sequence))) return std::nullopt;
  invariant(described->change.subjects.size() == 1);
  described->change.subjects.front().last = facts->last_paged;
  described->change.removed.has_erasure = erase;
  const removed gone{1, described->change.removed.bytes};
  apply_own(std::move(described->change));
  if (observer_) observer_->on_remove(sequence, subject);
  return gone;
}

std::optional<removed> stream_store::remove_oldest_cold(std::span<const stream_seq> messages,
                                                        std::string_view subject) {
  if (messages.empty()) return removed{};
  if (defers_removal(messages.front())) return std::nullopt;
  std::vector<sequence_range> ranges;
  for (const stream_seq one : messages)
    extend_ranges(ranges, one);
  auto described = cold_->describe(ranges, subject);
  if (!described) return std::nullopt;
  const removed gone{messages.size(), described->change.removed.bytes};
  apply_own(std::move(described->change));
  for (const stream_seq one : messages)
    if (observer_) observer_->on_remove(one, subject);
  return gone;
}

/// For a sequence that has a cold message behind others of its segment.
attempt<removed> stream_store::remove_cold_before(stream_seq sequence) {
  const stream_seq first = (*index_.segment_from(sequence))->first();
  const auto described = cold_->describe({{first, sequence - first}}, std::nullopt);
  if (!described) return {{}, pages_.last_miss()};
  const removed before{index_.messages(), index_.bytes()};
  if (observer_) observer_->before_remove_before(sequence);
  apply_own(described->change);
  if (recorder_) recorder_->on_remove_before(sequence, index_.marks.next);
  index_.remove_before(sequence, upkeep_.prepare_front(sequence).value());
  for (const auto& [subject, gone] : described->gone)
    if (observer_ && index_.messages() > 0) index_.steps += observer_->on_settled(subject, gone);
  return {{before.messages - index_.messages(), before.bytes - index_.bytes()}};
}

std::optional<stream_seq> stream_store::drop_cold(uint64_t row) {
  segment* const in = index_.cold_segment(row);
  if (in == nullptr || in->messages == 0) return std::nullopt;
  if (index_.is_unsettled() || !upkeep_.unchain_cold()) return only_pages;
  cold_removed change{.number = row, .removed = {}, .subjects = {}};
  change.removed.ranges = format::encode_ranges(in->gaps->ranges());
  change.removed.bytes = in->bytes;
  change.removed.record_bytes = in->live_record_bytes;
  std::vector<std::pair<std::string, message_span>> gone;
  const auto visit = [&](const visited_run& run) {
    const message_span span = run.cold_messages();
    if (span.messages == 0) return walk_outcome::done;
    change.removed.runs.push_back({static_cast<uint32_t>(run.first() - in->index.first())});
    if (gone.empty() || gone.back().first != run.subject())
      change.subjects.push_back({std::string{run.subject()}});
    change.subjects.back().messages += span.messages;
    gone.emplace_back(run.subject(), span);
    return walk_outcome::done;
  };
  if (run_walk{}.advance(pages_, *in, subject_filters::range{{}, false}, UINT64_MAX, visit)
      != walk_outcome::done)
    return only_pages;
  for (cold_subject_removal& one : change.subjects) {
    const auto known = index_.subjects().find(one.subject).value();
    if (known.paged == one.messages || known.last >= in->gaps->end()) continue;
    one.last = in->first();
    if (find_paged_before(pages_, one.subject, one.last, UINT64_MAX) != walk_outcome::done)
      return pages_.last_miss();
  }
  apply_own(std::move(change));
  if (observer_ == nullptr) return std::nullopt;
  // A reader that waits for the object stands at the first message of a run, or within its span.
  for (const auto& [subject, span] : gone) {
    observer_->on_remove(span.first, subject);
    observer_->on_settled_span(subject, {span.messages - 1, span.first, span.last});
  }
  return std::nullopt;
}

result<std::optional<stream_seq>> stream_store::store_cold(const built_object& object,
                                                           uint64_t erasures_then) {
  invariant(!recorder_ || recorder_->empty());
  auto change = cold_->describe(object, erasures_ != erasures_then);
  if (!change) return change.error();
  if (!*change) return std::optional{only_pages};
  return apply_cold(std::move(**change));
}

result<std::optional<stream_seq>> stream_store::apply_cold(const cold_change& change) {
  if (!pages()) return error{errc::io_failed, "this stream cannot have cold messages"};
  const std::optional<stream_seq> erased = erased_by(change);
  const auto left = erased ? upkeep_.local_record(*erased) : record_spot{};
  if (!left) return std::optional{only_pages};
  const auto done = std::visit([this](const auto& one) { return cold_->apply(one); }, change);
  if (!done) return done.error();
  if (!*done) return std::optional{only_pages};
  if (erased) ++erasures_;
  if (left->in != nullptr) erase_record(*erased, *left);
  if (recorder_) recorder_->on_cold(change);
  return std::optional<stream_seq>{};
}

} // namespace troupe::storage
