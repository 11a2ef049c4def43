#include "storage/index/message_index.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/segment/segment_format.hpp"

namespace troupe::storage {

uint64_t message_index::accounted(const record_sums& records) const {
  const uint64_t texts = records.bytes - records.count * format::record_bytes;
  if (kind_ == medium::memory) return texts + 16 * records.count;
  return texts + 30 * records.count + 4 * records.with_headers;
}

uint64_t message_index::accounted(const spot& at) const {
  const size_t seal = at.in->has_encrypted_records() ? seal_bytes : 0;
  return accounted(at.in->index.size(at.slot) - seal, at.in->index.has_headers(at.slot));
}

std::deque<std::shared_ptr<segment>>::const_iterator
message_index::segment_from(stream_seq sequence) const {
  auto at = segments.end();
  if (segments.empty() || sequence < segments.back()->index.first())
    at = std::upper_bound(segments.begin(), segments.end(), sequence,
                          [](stream_seq s, const auto& in) { return s < in->index.first(); });
  return at == segments.begin() ? at : std::prev(at);
}

message_index::spot message_index::slot_of(stream_seq sequence) const {
  if (segments.empty()) return {};
  segment* const in = segment_from(sequence)->get();
  const size_t slot = in->index.find(sequence);
  return slot == segment_index::none ? spot{} : spot{in, slot};
}

message_index::spot message_index::find(stream_seq sequence) const {
  if (sequence < marks.live || sequence >= marks.next) return {};
  const spot at = slot_of(sequence);
  return at && at.in->index.live(at.slot) ? at : spot{};
}

stream_seq message_index::next_live(stream_seq from) const {
  from = std::max(from, marks.live);
  for (auto at = segment_from(from); at != segments.end(); ++at) {
    if ((*at)->messages == 0) continue;
    const segment_index& index = (*at)->index;
    for (size_t slot = index.find_from(from); slot < index.slots(); ++slot)
      if (index.live(slot)) return index.sequence(slot);
  }
  return marks.next;
}

stream_seq message_index::last_live() const {
  for (auto in = segments.rbegin(); in != segments.rend(); ++in) {
    if ((*in)->messages == 0) continue;
    const segment_index& index = (*in)->index;
    for (size_t slot = index.slots(); slot-- > 0;)
      if (index.live(slot)) return index.sequence(slot);
  }
  return {};
}

stream_seq message_index::next_of_subject(stream_seq sequence) const {
  const spot at = slot_of(sequence);
  return at ? at.in->index.next_of_subject(at.slot) : stream_seq{};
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
  if (known->last < marks.live) {
    subjects_.put(message.subject, alone);
    return;
  }
  if (const spot before = slot_of(known->last))
    before.in->index.lead(before.slot, message.sequence);
  known->last = message.sequence;
  ++known->messages;
  subjects_.put(message.subject, *known);
}

bool message_index::normalize(entry& e, size_t& steps) const {
  if (e.last < marks.live) e.messages = 0;
  for (; e.messages > 0 && steps > 0; --steps) {
    const spot at = slot_of(e.first);
    if (!at) {
      e.messages = 0;
      break;
    }
    const bool counted = at.in->index.live(at.slot);
    if (counted && e.first >= marks.live) break;
    if (counted) --e.messages;
    e.first = at.in->index.next_of_subject(at.slot);
  }
  return e.messages > 0;
}

bool message_index::normalize(entry& e) const {
  if (subjects_.size() == 1 && messages_ > 0) {
    e.messages = static_cast<uint32_t>(messages_);
    e.first = marks.live;
    return true;
  }
  size_t steps = ~size_t{0};
  return normalize(e, steps);
}

std::optional<message_index::entry> message_index::subject(std::string_view subject) const {
  auto e = subjects_.find(subject);
  if (!e || !normalize(*e)) return std::nullopt;
  return e;
}

void message_index::find_last(entry& e) const {
  if (find(e.last)) return;
  for (stream_seq at = e.first; at != stream_seq{}; at = next_of_subject(at))
    if (find(at)) e.last = at;
}

void message_index::take_off(const spot& at) {
  const uint64_t size = accounted(at);
  at.in->live_record_bytes -= at.in->index.size(at.slot);
  --at.in->messages;
  at.in->bytes -= size;
  --messages_;
  bytes_ -= size;
}

removed message_index::remove(stream_seq sequence, std::string_view subject) {
  const spot at = find(sequence);
  if (!at) return {};
  const uint64_t before = bytes_;
  take_off(at);
  auto e = subjects_.find(subject);
  if (e && !normalize(*e)) {
    subjects_.erase(subject);
    e.reset();
  }
  if (sequence == marks.live) {
    marks.live = messages_ == 0 ? marks.next : next_live(sequence + 1);
  } else {
    at.in->index.remove(at.slot, e && e->first != sequence);
    if (e) --e->messages;
  }
  // Its slot is dead or before the first message: the entry moves on from it.
  if (e && normalize(*e)) subjects_.put(subject, *e);
  else if (e) subjects_.erase(subject);
  forget_if_empty();
  drop_ghosts();
  return {1, before - bytes_};
}

removed message_index::remove_before(stream_seq sequence) {
  if (sequence <= marks.live) return {};
  const removed before{messages_, bytes_};
  for (size_t i = 0; i < segments.size() && segments[i]->index.first() < sequence; ++i) {
    segment& in = *segments[i];
    const bool whole = i + 1 < segments.size() && segments[i + 1]->index.first() <= sequence;
    if (whole || sequence >= marks.next) {
      messages_ -= std::exchange(in.messages, 0);
      bytes_ -= std::exchange(in.bytes, 0);
      in.live_record_bytes = 0;
      continue;
    }
    for (size_t slot = in.index.find_from(marks.live);
         slot < in.index.slots() && in.index.sequence(slot) < sequence; ++slot)
      if (in.index.live(slot)) take_off({&in, slot});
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
  unsettled_ = unsettled_again_ = false;
}

bool message_index::settle(size_t at_most) {
  if (!unsettled_) return false;
  std::vector<std::pair<std::string, entry>> changed;
  bool more = false;
  size_t steps = at_most;
  subjects_.visit(settled_to_, [&](std::string_view subject, entry e) {
    if (steps == 0) {
      settled_to_ = subject;
      more = true;
      return false;
    }
    --steps;
    if (e.first >= marks.live) return true;
    more = normalize(e, steps) && e.first < marks.live;
    changed.emplace_back(subject, e);
    if (more) settled_to_ = subject;
    return !more;
  });
  for (const auto& [subject, e] : changed)
    if (e.messages > 0) subjects_.put(subject, e);
    else subjects_.erase(subject);
  if (more) return true;
  settled_to_.clear();
  unsettled_ = std::exchange(unsettled_again_, false);
  drop_ghosts();
  return unsettled_;
}

void message_index::drop_ghosts() {
  while (!unsettled_ && segments.size() > 1 && !segments[0]->file
         && segments[1]->index.first() <= marks.live)
    segments.pop_front();
}

void message_index::mark_removed(sequence_range range) {
  visit_slots(range, [&](segment& in, size_t slot) {
    if (!in.index.live(slot)) return;
    take_off({&in, slot});
    in.index.remove(slot, false);
  });
}

removed message_index::remove_unreadable(stream_seq sequence) {
  const removed gone{1, accounted(find(sequence))};
  mark_removed({sequence, 1});
  std::vector<std::pair<std::string, entry>> changed;
  subjects_.visit("", [&](std::string_view subject, entry e) {
    const entry before = e;
    recount(e);
    if (e.messages != before.messages || e.first != before.first || e.last != before.last)
      changed.emplace_back(subject, e);
    return true;
  });
  for (const auto& [subject, e] : changed)
    if (e.messages > 0) subjects_.put(subject, e);
    else subjects_.erase(subject);
  find_first();
  return gone;
}

void message_index::find_first() {
  marks.live = messages_ == 0 ? marks.next : next_live(marks.live);
  forget_if_empty();
}

void message_index::recount(entry& e) {
  spot before;
  stream_seq at = e.first;
  e.messages = 0;
  while (at != stream_seq{}) {
    const spot here = slot_of(at);
    if (!here) break;
    const stream_seq next = here.in->index.next_of_subject(here.slot);
    if (here.in->index.live(here.slot)) {
      if (e.messages++ == 0) e.first = at;
      if (before) before.in->index.lead(before.slot, at);
      e.last = at;
      before = here;
    } else {
      here.in->index.remove(here.slot, false);
    }
    at = next;
  }
  if (before) before.in->index.lead(before.slot, {});
}

} // namespace troupe::storage
