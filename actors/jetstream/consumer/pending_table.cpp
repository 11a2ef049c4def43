#include "actors/jetstream/consumer/pending_table.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "actors/jetstream/stream/wall_time.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t tolerated_waste = 1024;

bool is_wasteful(std::size_t items, std::size_t live) { return items > 2 * live + tolerated_waste; }

} // namespace

void pending_table::set_waits(std::vector<std::chrono::nanoseconds> waits) {
  if (waits == waits_) return;
  waits_ = std::move(waits);
  rebuild_deadlines();
}

std::chrono::nanoseconds pending_table::wait_after(std::uint32_t deliveries) const {
  if (waits_.empty()) return {};
  return waits_[std::clamp<std::size_t>(deliveries, 1, waits_.size()) - 1];
}

std::int64_t pending_table::deadline_of(const message& m) const {
  return later_by(m.time, wait_after(m.deliveries));
}

std::size_t pending_table::index_of(stream_seq seq) const {
  const std::size_t none = entries_.size();
  if (empty() || seq < first()->stream || seq > entries_.back().it.stream) return none;
  std::size_t at = head_ + (seq - first()->stream); // right unless a filter leaves gaps
  if (at >= none || entries_[at].it.stream != seq) {
    const auto found =
        std::lower_bound(entries_.begin() + head_, entries_.end(), seq,
                         [](const entry& e, stream_seq wanted) { return e.it.stream < wanted; });
    at = found - entries_.begin();
  }
  return entries_[at].it.stream == seq && entries_[at].is != phase::gone ? at : none;
}

const pending_table::message* pending_table::find(stream_seq seq) const {
  const std::size_t at = index_of(seq);
  return at == entries_.size() ? nullptr : &entries_[at].it;
}

bool pending_table::is_due(stream_seq seq) const {
  const std::size_t at = index_of(seq);
  return at != entries_.size() && entries_[at].is == phase::due;
}

void pending_table::add(const message& first_delivery) {
  if (empty() || entries_.back().it.stream < first_delivery.stream) [[likely]] {
    entries_.push_back({first_delivery, phase::waiting});
  } else {
    const auto at =
        std::upper_bound(entries_.begin() + static_cast<std::ptrdiff_t>(head_), entries_.end(),
                         first_delivery.stream,
                         [](stream_seq added, const entry& e) { return added < e.it.stream; });
    entries_.insert(at, {first_delivery, phase::waiting});
  }
  ++live_;
  if (first_delivery.deliveries > 1) ++redelivered_;
  schedule(first_delivery);
}

void pending_table::stamp(stream_seq seq, std::int64_t stored_at) {
  entry& e = entries_.back().it.stream == seq ? entries_.back() : entries_.at(index_of(seq));
  e.is_stamped = true;
  e.stamp = static_cast<std::uint32_t>(stored_at);
}

std::optional<bool> pending_table::has_stamp(stream_seq seq, std::int64_t stored_at) const {
  const std::size_t at = index_of(seq);
  if (at == entries_.size() || !entries_[at].is_stamped) return std::nullopt;
  return entries_[at].stamp == static_cast<std::uint32_t>(stored_at);
}

void pending_table::restart(stream_seq seq, std::int64_t time, std::uint32_t deliveries) {
  entry& e = entries_.at(index_of(seq));
  if (std::exchange(e.is, phase::waiting) == phase::due) {
    --due_count_;
    if (due_.front() == seq) due_.pop_front();
  }
  if (e.it.deliveries <= 1 && deliveries > 1) ++redelivered_;
  e.it.time = time;
  e.it.deliveries = deliveries;
  schedule(e.it);
}

void pending_table::make_due(stream_seq seq) {
  if (std::exchange(entries_.at(index_of(seq)).is, phase::due) == phase::due) return;
  ++due_count_;
  due_.push_back(seq);
  if (!is_wasteful(due_.size(), live_)) return;
  due_.clear();
  for (const entry& e : entries_)
    if (e.is == phase::due) due_.push_back(e.it.stream);
}

void pending_table::remove(stream_seq seq) {
  entry& e = entries_.at(index_of(seq));
  if (std::exchange(e.is, phase::gone) == phase::due) --due_count_;
  if (e.it.deliveries > 1) --redelivered_;
  if (--live_ == 0) return clear();
  while (entries_[head_].is == phase::gone)
    ++head_;
  if (!is_wasteful(entries_.size(), live_)) return;
  std::erase_if(entries_, [](const entry& one) { return one.is == phase::gone; });
  head_ = 0;
}

void pending_table::clear() {
  entries_.clear();
  deadlines_.clear();
  due_.clear();
  head_ = live_ = redelivered_ = due_count_ = 0;
  if (entries_.capacity() <= tolerated_waste) return;
  entries_.shrink_to_fit();
  deadlines_.shrink_to_fit();
}

void pending_table::schedule(const message& m) {
  if (waits_.empty()) return;
  if (is_wasteful(deadlines_.size(), live_)) return rebuild_deadlines();
  deadlines_.push_back({deadline_of(m), m.stream});
  std::push_heap(deadlines_.begin(), deadlines_.end(), std::greater<>{});
}

void pending_table::rebuild_deadlines() {
  deadlines_.clear();
  if (waits_.empty()) return;
  for (const entry& e : entries_)
    if (e.is == phase::waiting) deadlines_.push_back({deadline_of(e.it), e.it.stream});
  std::make_heap(deadlines_.begin(), deadlines_.end(), std::greater<>{});
}

const pending_table::message* pending_table::next_expired(std::int64_t now) {
  while (next_deadline() <= now) {
    std::pop_heap(deadlines_.begin(), deadlines_.end(), std::greater<>{});
    const deadline ended = deadlines_.back();
    deadlines_.pop_back();
    const message* m = find(ended.seq);
    if (m != nullptr && deadline_of(*m) == ended.at && !is_due(ended.seq)) return m;
  }
  return nullptr;
}

std::int64_t pending_table::next_deadline() const {
  return deadlines_.empty() ? never : deadlines_.front().at;
}

std::int64_t pending_table::last_deadline() const {
  std::int64_t last = 0;
  for_each([&](const message& m) { last = std::max(last, deadline_of(m)); });
  return last;
}

const pending_table::message* pending_table::next_due() {
  if (due_count_ == 0) return nullptr;
  while (!is_due(due_.front()))
    due_.pop_front();
  return find(due_.front());
}

} // namespace troupe::jetstream
