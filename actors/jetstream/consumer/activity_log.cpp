#include "actors/jetstream/consumer/activity_log.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "protocol/compress/crc32c.hpp"

namespace troupe::jetstream {
namespace {

/// No consumer has the number 0, so its keys are free. This one counts the resets.
constexpr stream_seq resets_key{1};
constexpr std::int64_t value_of_one_reset = 1'000'000'000;

stream_seq activity_key(storage::consumer_number of, activity what) {
  return stream_seq{2 * value(of) + static_cast<std::uint64_t>(what)};
}

/// The fence of all names. A stored entry without it has kept no fences.
constexpr stream_seq common_fence_key{std::uint64_t{1} << 40};

/// Beyond that the lowest fence of a name joins the common one.
constexpr std::size_t max_fences = 1024;

stream_seq fence_key(std::string_view name) { return common_fence_key + 1 + crc32c(name); }

} // namespace

activity_log::activity_log(storage::consumer_log* log, const storage::log_content& stored,
                           stream_seq last)
    : log_(log) {
  const auto own = stored.metadata.find_marks(storage::metadata_kind::active);
  if (!own) return;
  entry_ = own->entry;
  // Stored marks may be of a consumer that has since been removed, replaced or reset.
  std::map<std::uint64_t, std::int64_t> created;
  for (const storage::stored_consumer& one : stored.consumers)
    if (one.state.delivered.consumer != storage::consumer_seq{})
      created[value(one.number)] = one.created;
  for (const storage::metadata_mark& m : own->marks) {
    const auto consumer = created.find(value(m.key) / 2);
    if (m.key == resets_key) resets_ = m.value / value_of_one_reset;
    else if (m.key >= common_fence_key) fences_[m.key] = stream_seq{m.count - 1};
    else if (consumer != created.end() && m.value >= consumer->second) times_[m.key] = m.value;
    else if (log_ != nullptr) entry_.erase(*log_, m.key);
  }
  if (log_ != nullptr && !fences_.contains(common_fence_key)) write_fence(common_fence_key, last);
}

void activity_log::create_entry() {
  if (!entry_.exists()) write_fence(common_fence_key, {});
}

std::int64_t activity_log::last(storage::consumer_number of, activity what) const {
  const auto at = times_.find(activity_key(of, what));
  return at == times_.end() ? 0 : at->second;
}

void activity_log::write(storage::consumer_number of, activity what, std::int64_t now) {
  create_entry();
  times_[activity_key(of, what)] = now;
  entry_.put(*log_, {activity_key(of, what), now});
}

void activity_log::forget(storage::consumer_number of) {
  for (const activity what : {activity::delivery, activity::ack})
    if (times_.erase(activity_key(of, what)) != 0 && log_ != nullptr)
      entry_.erase(*log_, activity_key(of, what));
}

void activity_log::count_reset() {
  if (log_ == nullptr) return;
  create_entry();
  entry_.put(*log_, {resets_key, ++resets_ * value_of_one_reset});
}

stream_seq activity_log::fence(std::string_view name) const {
  stream_seq highest{};
  for (const stream_seq key : {common_fence_key, fence_key(name)})
    if (const auto at = fences_.find(key); at != fences_.end())
      highest = std::max(highest, at->second);
  return highest;
}

void activity_log::raise_fence(std::string_view name, stream_seq delivered) {
  if (log_ == nullptr || delivered <= fence(name)) return;
  create_entry();
  write_fence(fence_key(name), delivered);
  if (fences_.size() <= max_fences) return;
  const auto lowest = std::min_element(std::next(fences_.begin()), fences_.end(),
                                       [](auto& a, auto& b) { return a.second < b.second; });
  write_fence(common_fence_key, std::max(fences_.begin()->second, lowest->second));
  entry_.erase(*log_, lowest->first);
  fences_.erase(lowest);
}

void activity_log::write_fence(stream_seq key, stream_seq fence) {
  fences_[key] = fence;
  entry_.put(*log_, {key, 0, value(fence) + 1});
}

sequence_info shown_position(const storage::consumer_position& at, std::int64_t time) {
  sequence_info out{value(at.consumer), value(at.stream), {}};
  if (time != 0) out.last_active = api_time::at(time);
  return out;
}

} // namespace troupe::jetstream
