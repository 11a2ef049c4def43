#include "storage/index/message_index.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/invariant.hpp"
#include "storage/segment/segment_format.hpp"

namespace troupe::storage {
namespace {

/// Returns the place of message_index::segment_from() among segments, of which there is one at
/// least. Places cost less than the iterators of a deque.
[[gnu::flatten]] size_t segment_place(const std::deque<std::shared_ptr<segment>>& segments,
                                      stream_seq sequence, size_t& hint) {
  const auto begins_behind = [&](size_t at) { return sequence < segments[at]->first(); };
  size_t low = 0, high = segments.size() - 1;
  if (sequence >= segments.back()->first()) return high;
  if (hint < high && !begins_behind(hint) && begins_behind(hint + 1)) return hint;
  while (low + 1 < high) {
    const size_t middle = (low + high) / 2;
    (begins_behind(middle) ? high : low) = middle;
  }
  return hint = low;
}

} // namespace

uint64_t message_index::accounted(const record_sums& records) const {
  const uint64_t texts = records.bytes - records.count * format::record_bytes;
  if (kind_ == medium::memory) return texts + 16 * records.count;
  return texts + 30 * records.count + 4 * records.with_headers;
}

uint64_t message_index::accounted(const record_spot& record) const {
  const size_t seal = record.in->has_encrypted_records() ? seal_bytes : 0;
  return accounted(record.size - seal, record.has_headers);
}

[[gnu::flatten]] std::deque<std::shared_ptr<segment>>::const_iterator
message_index::segment_from(stream_seq sequence) const {
  if (segments.empty()) return segments.end();
  return segments.begin() + static_cast<ptrdiff_t>(segment_place(segments, sequence, found_at_));
}

stream_seq message_index::segment_end(stream_seq sequence) const {
  const auto next = std::next(segment_from(sequence));
  return next == segments.end() ? marks.next : (*next)->first();
}

[[gnu::flatten]] message_index::spot message_index::slot_of(stream_seq sequence) const {
  if (segments.empty()) return {};
  segment* in = segments.back().get();
  if (sequence < cold_end_) [[unlikely]]
    return chained_slot(sequence);
  if (sequence < in->index.first())
    in = segments[segment_place(segments, sequence, found_at_)].get();
  const size_t slot = in->index.find(sequence);
  return slot == segment_index::none ? spot{} : spot{in, slot};
}

message_index::spot message_index::chained_slot(stream_seq sequence) const {
  const auto behind = std::ranges::upper_bound(chained_, sequence, {},
                                               [](const auto& in) { return in->index.first(); });
  if (behind == chained_.begin()) return {};
  const size_t slot = behind[-1]->index.find(sequence);
  return slot == segment_index::none ? spot{} : spot{behind[-1].get(), slot};
}

message_index::spot message_index::find(stream_seq sequence) const {
  if (sequence < marks.live || sequence < resident_from_ || sequence >= marks.next) return {};
  const spot at = slot_of(sequence);
  return at && at.in->index.live(at.slot) ? at : spot{};
}

bool message_index::contains(stream_seq sequence) const {
  if (sequence >= resident_from_ || sequence < marks.live) return static_cast<bool>(find(sequence));
  const segment& in = **segment_from(sequence);
  return in.is_paged() && in.gaps->has_message(sequence);
}

stream_seq message_index::next_live(stream_seq from) const {
  from = std::max(from, marks.live);
  for (auto at = segment_from(from); at != segments.end(); ++at) {
    if ((*at)->messages == 0) continue;
    if ((*at)->is_paged()) {
      if (const auto next = (*at)->gaps->next_message(from)) return *next;
      continue;
    }
    const segment_index& index = (*at)->index;
    for (size_t slot = index.find_from(std::max(from, cold_end_)); slot < index.slots(); ++slot)
      if (index.live(slot)) return index.sequence(slot);
  }
  return marks.next;
}

stream_seq message_index::next_gap(stream_seq from, stream_seq end) const {
  while (from < end) {
    if (from < resident_from_ && contains(from)) {
      from = (*segment_from(from))->gaps->next_gap(from);
      continue;
    }
    const spot at = find(from);
    if (!at) return from;
    const segment_index& index = at.in->index;
    const stream_seq behind = index.sequence(index.slots() - 1) + 1;
    if (at.in->messages == behind - index.sequence(0)) {
      from = behind;
      continue;
    }
    for (size_t slot = at.slot;
         slot < index.slots() && from < end && index.sequence(slot) == from && index.live(slot);
         ++slot)
      ++from;
  }
  return end;
}

stream_seq message_index::skip_to_headers(stream_seq from, size_t at_most) const {
  from = std::max(from, marks.live);
  const uint64_t began = steps;
  for (auto at = segment_from(from); at != segments.end(); ++at, ++steps) {
    const segment_index& index = (*at)->index;
    if (steps - began > at_most) return std::max(from, (*at)->first());
    if ((*at)->messages == 0 || !index.has_any_headers()) continue;
    for (size_t slot = index.find_from(from), passed = 0; slot < index.slots(); ++slot) {
      const bool is_spent = ++passed % slots_per_step == 0 && ++steps - began > at_most;
      if (is_spent || (index.live(slot) && index.has_headers(slot))) return index.sequence(slot);
    }
  }
  return marks.next;
}

stream_seq message_index::last_live() const {
  for (auto in = segments.rbegin(); in != segments.rend(); ++in) {
    if ((*in)->messages == 0) continue;
    if ((*in)->is_paged()) return (*in)->gaps->last_message().value();
    const segment_index& index = (*in)->index;
    for (size_t slot = index.slots(); slot-- > 0;)
      if (index.live(slot)) return index.sequence(slot);
  }
  return {};
}

uint64_t message_index::messages_from(stream_seq from) const {
  if (from <= marks.live) return messages_;
  uint64_t count = 0;
  for (auto at = segments.rbegin(); at != segments.rend(); ++at) {
    const segment& in = **at;
    if (in.first() >= from) {
      count += in.messages;
      continue;
    }
    if (in.messages == 0) break;
    if (in.is_paged()) return count + in.gaps->messages_between(from, marks.next);
    const size_t first = in.index.find_from(from);
    steps += (in.index.slots() - first) / slots_per_step;
    for (size_t slot = first; slot < in.index.slots(); ++slot)
      count += in.index.live(slot) ? 1 : 0;
    break;
  }
  return count;
}

bool message_index::is_counted(stream_seq sequence) const {
  const spot at = slot_of(sequence);
  return at && at.in->index.live(at.slot);
}

stream_seq message_index::next_counted(stream_seq sequence) const {
  const spot from = slot_of(sequence);
  if (!from) return {};
  for (stream_seq next = from.in->index.next_of_subject(from.slot); next != stream_seq{};) {
    ++steps;
    const spot at = slot_of(next);
    if (!at) break;
    if (at.in->index.live(at.slot)) return next;
    next = at.in->index.next_of_subject(at.slot);
    if (next == stream_seq{}) break; // the entry names it as `last`, so it stays
    at.in->index.remove(at.slot, false);
    from.in->index.lead(from.slot, next);
    ++unlinked_bridges_;
  }
  return {};
}

void message_index::end_chain(stream_seq last) const {
  const spot at = slot_of(last);
  if (!at) return;
  if (const spot bridge = slot_of(at.in->index.next_of_subject(at.slot)))
    bridge.in->index.remove(bridge.slot, false);
  at.in->index.lead(at.slot, {});
}

void message_index::count_in(segment& in, const record_sums& records) {
  const uint64_t seals = in.has_encrypted_records() ? records.count * seal_bytes : 0;
  const uint64_t size = accounted({records.count, records.bytes - seals, records.with_headers});
  in.messages += records.count;
  in.bytes += size;
  in.record_bytes += size;
  in.live_record_bytes += records.bytes;
  messages_ += records.count;
  bytes_ += size;
}

void message_index::add(const message_view& message, uint64_t offset, size_t record_size) {
  segment& in = *segments.back();
  const bool has_headers = !message.headers.empty();
  in.index.push(message.sequence, offset, record_size, has_headers);
  count_in(in, {1, record_size, has_headers ? 1U : 0U});
  in.last_time = std::max(in.last_time, message.time);
  marks.next = message.sequence + 1;
  marks.last_time = message.time;

  const entry alone{1, message.sequence, message.sequence};
  auto known = subjects_.insert(message.subject, alone);
  if (!known) return;
  const spot before = known->messages > 0 ? slot_of(known->last) : spot{};
  if (known->messages == 0 || (!before && known->last < marks.live)) {
    known->messages = 0;
    known->first = message.sequence;
  }
  if (before) before.in->index.lead(before.slot, message.sequence);
  known->last = message.sequence;
  ++known->messages;
  subjects_.put(message.subject, *known);
}

bool message_index::normalize(entry& e) const {
  if (subjects_.size() == 1 && messages_ > 0 && !has_paged_segments()) {
    e.messages = static_cast<uint32_t>(messages_);
    e.first = marks.live;
    return true;
  }
  if (e.last < marks.live) return false;
  for (; e.first != stream_seq{} && e.first < marks.live; e.first = next_counted(e.first))
    --e.messages;
  return e.first != stream_seq{} || (e.paged > 0 && contains(e.last));
}

void message_index::update(std::string_view subject, const entry& e) const {
  if (e.total() > 0) subjects_.put(subject, e);
  else subjects_.erase(subject);
}

std::optional<message_index::entry> message_index::subject(std::string_view subject) const {
  auto e = subjects_.find(subject);
  if (!e || e->last < marks.live) return std::nullopt;
  if (e->messages > 0 && e->first < marks.live && (subjects_.size() > 1 || has_paged_segments())) {
    settle_entry(subject, *e, ~size_t{0});
    update(subject, *e);
    if (e->total() == 0) return std::nullopt;
  }
  return normalize(*e) ? e : std::nullopt;
}

std::string message_index::subject_of(stream_seq sequence) const {
  stream_seq last = sequence;
  for (stream_seq at = sequence; at != stream_seq{}; at = next_counted(at))
    last = at;
  const spot end = slot_of(last);
  const stream_seq bridge = end.in->index.next_of_subject(end.slot);
  std::string found;
  subjects_.visit("", [&](std::string_view subject, const entry& e) {
    if (e.last != last && e.last != bridge) return true;
    found = subject;
    return false;
  });
  return found;
}

void message_index::find_last(std::string_view subject, entry& e) const {
  if (contains(e.last)) return;
  for (stream_seq at = e.first; at != stream_seq{}; at = next_counted(at))
    e.last = at;
  end_chain(e.last);
  ++cut_chains_;
  if (auto stored = subjects_.find(subject)) {
    stored->last = e.last;
    subjects_.put(subject, *stored);
  }
}

void message_index::take_off(const record_spot& record) {
  const uint64_t size = accounted(record);
  record.in->live_record_bytes -= record.size;
  --record.in->messages;
  record.in->bytes -= size;
  --messages_;
  bytes_ -= size;
}

void message_index::take_off_paged(stream_seq sequence, const record_spot& record) {
  take_off(record);
  own_gaps(*record.in).remove(sequence);
}

void message_index::drop_first(entry& e) const {
  const stream_seq next = next_counted(e.first);
  if (next == stream_seq{}) end_chain(e.first);
  e.messages = next == stream_seq{} ? 0 : e.messages - 1;
  e.first = next;
}

void message_index::settle_entry(std::string_view subject, entry& e, size_t at_most) const {
  constexpr size_t reported_at_once = 2048;
  if (e.paged > 0) return; // those go first: the chain's messages might be paged behind them
  while (e.messages > 0 && e.first < marks.live && at_most > 0) {
    settled_.push_back(e.first);
    drop_first(e);
    if (--at_most > 0 && e.messages > 0 && e.first < marks.live
        && settled_.size() < reported_at_once)
      continue;
    if (observer != nullptr) steps += observer->on_settled(subject, settled_);
    settled_.clear();
  }
}

void message_index::remove_resident(const spot& at, stream_seq sequence, std::optional<entry>& e) {
  const bool is_bridge = e && e->first != sequence;
  // The first message's slot stays live only if that can never make it a counted paged one.
  if (is_bridge || sequence != marks.live || (e && e->paged > 0))
    at.in->index.remove(at.slot, is_bridge);
  if (!e || e->messages == 0) return;
  if (is_bridge) --e->messages;
  else drop_first(*e);
}

removed message_index::remove(stream_seq sequence, std::string_view subject,
                              const removal_facts& facts) {
  constexpr size_t settled_beside = 64;
  const spot at = find(sequence);
  auto e = subjects_.find(subject);
  if (e && at) settle_entry(subject, *e, settled_beside);
  const uint64_t before = bytes_;
  const bool is_bridge = at && e && e->first != sequence;
  if (at) {
    take_off(facts.record);
    remove_resident(at, sequence, e);
  } else {
    invariant(e && e->paged > 0);
    take_off_paged(sequence, facts.record);
    --e->paged;
  }
  if (e && e->messages == 0 && e->paged > 0 && (at || e->last == sequence))
    e->last = std::max(facts.last_paged, e->paged_first); // or all of them are unsettled
  if (e) update(subject, *e);
  if (sequence == marks.live) marks.live = messages_ == 0 ? marks.next : next_live(sequence + 1);
  if (is_bridge) unlink_bridges();
  forget_if_empty();
  drop_ghosts();
  return {1, before - bytes_};
}

void message_index::unlink_bridges() {
  constexpr size_t bridges_per_walk = 64, steps_per_bridge = 8;
  if (++new_bridges_ < bridges_per_walk) return;
  const uint64_t end = steps + std::exchange(new_bridges_, 0) * steps_per_bridge;
  const std::string from = std::exchange(unlinked_to_, {});
  subjects_.visit(from, [&](std::string_view subject, const entry& e) {
    stream_seq at = e.first;
    // If its place is lost, the rest of a subject waits for the next pass: the others get their
    // turn.
    if (subject == from)
      at = e.messages > 0 && unlinked_at_ >= e.first && is_counted(unlinked_at_) ? unlinked_at_
                                                                                 : stream_seq{};
    for (++steps; at != stream_seq{} && at != e.last && steps < end;)
      at = next_counted(at);
    if (steps < end) return true;
    unlinked_to_ = subject;
    unlinked_at_ = at;
    return false;
  });
}

removed message_index::remove_before(stream_seq sequence, const segment_rest& rest) {
  if (sequence <= marks.live) return {};
  const removed before{messages_, bytes_};
  if (!unsettled_) settled_before_ = marks.live;
  for (size_t i = 0; i < segments.size() && segments[i]->first() < sequence; ++i) {
    segment& in = *segments[i];
    const bool whole = i + 1 < segments.size() && segments[i + 1]->first() <= sequence;
    if (whole || sequence >= marks.next) {
      if (in.cold)
        cold_totals_ = {cold_totals_.messages - in.messages, cold_totals_.bytes - in.bytes};
      messages_ -= std::exchange(in.messages, 0);
      bytes_ -= std::exchange(in.bytes, 0);
      in.live_record_bytes = 0;
      continue;
    }
    if (in.is_paged()) {
      invariant(&in == rest.in);
      messages_ -= std::exchange(in.messages, rest.messages) - rest.messages;
      bytes_ -= std::exchange(in.bytes, rest.bytes) - rest.bytes;
      in.live_record_bytes = rest.live_record_bytes;
      continue;
    }
    for (size_t slot = in.index.find_from(local_from());
         slot < in.index.slots() && in.index.sequence(slot) < sequence; ++slot)
      if (in.index.live(slot)) take_off(spot{&in, slot}.record());
  }
  marks.next = std::max(marks.next, sequence);
  marks.live = messages_ == 0 ? marks.next : next_live(sequence);
  // While a pass is under way, it has seen some of the subjects with an earlier mark.
  unsettled_again_ = unsettled_ && !settled_to_.empty();
  unsettled_ = true;
  forget_if_empty();
  drop_ghosts();
  return {before.messages - messages_, before.bytes - bytes_};
}

void message_index::forget_if_empty() {
  if (messages_ > 0) return;
  subjects_.clear();
  settled_to_.clear();
  unsettled_again_ = false;
  if (std::exchange(unsettled_, false) && observer != nullptr) observer->on_emptied();
}

bool message_index::settle(size_t at_most) {
  if (!unsettled_) return false;
  std::vector<std::pair<std::string, entry>> changed;
  bool more = false;
  const uint64_t began = steps;
  if (settled_to_.empty()) settling_before_ = marks.live;
  subjects_.visit(settled_to_, [&](std::string_view subject, entry e) {
    const uint64_t used = steps - began;
    if (used >= at_most) {
      settled_to_ = subject;
      more = true;
      return false;
    }
    ++steps;
    if (e.messages == 0 || e.first >= marks.live) return true;
    settle_entry(subject, e, at_most - used);
    more = e.messages > 0 && e.first < marks.live;
    changed.emplace_back(subject, e);
    if (more) settled_to_ = subject;
    return !more;
  });
  for (const auto& [subject, e] : changed)
    update(subject, e);
  if (more) return true;
  settled_to_.clear();
  settled_before_ = std::max(settled_before_, settling_before_);
  settled_.shrink_to_fit();
  unsettled_ = std::exchange(unsettled_again_, false);
  drop_ghosts();
  return unsettled_;
}

void message_index::set_settled_before(stream_seq sequence) {
  settled_before_ = sequence;
  if (sequence >= marks.live) {
    unsettled_ = unsettled_again_ = false;
    settled_to_.clear();
  }
  drop_ghosts();
}

void message_index::drop_ghosts() {
  for (; segments.size() > 1 && !segments[0]->file && segments[1]->first() <= settled_before();
       segments.pop_front())
    if (segments[0]->keeps_index_file) unused_indexes.push_back(segments[0]->number);
}

void message_index::mark_removed(sequence_range range) {
  visit_slots(range, [&](segment& in, size_t slot) {
    if (!in.index.live(slot)) return;
    take_off(spot{&in, slot}.record());
    in.index.remove(slot, false);
  });
}

void message_index::find_first() {
  marks.live = messages_ == 0 ? marks.next : next_live(marks.live);
  forget_if_empty();
}

} // namespace troupe::storage
