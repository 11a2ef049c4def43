#include "actors/jetstream/consumer/worker_pacing.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::jetstream {

worker_ptr worker_pacing::worker_of(std::uint64_t connection, nanos now) {
  const std::span<worker_ptr> pullers = std::span(workers_).subspan(1);
  auto found =
      std::ranges::find(pullers, connection, [](const worker_ptr& one) { return one->connection; });
  if (found == pullers.end())
    found = std::ranges::find_if(pullers, [now](const worker_ptr& one) {
      return one.use_count() == 1 && !one->pacing.waits() && one->pacing.current() == haste::none
             && one->last_used + reuse_after <= now;
    });
  const bool is_new = found == pullers.end();
  if (is_new && pullers.size() >= most_workers) return pullers[connection % most_workers];
  worker_ptr worker = is_new ? workers_.emplace_back(std::make_shared<paced_worker>()) : *found;
  if (is_new) worker->number = workers_.size() - 1;
  worker->connection = connection;
  worker->last_used = now;
  return worker;
}

bool worker_pacing::on_notice(std::size_t number, const pace_notice& notice,
                              std::int64_t max_pending, nanos now) {
  // The messages wait in the stream, so only a subscriber that keeps up is a reason to hurry.
  if (is_call_to_hurry(notice)) return false;
  publisher_pacing& pacing = workers_.at(number)->pacing;
  const bool waited = pacing.waits();
  pacing.on_notice(notice, max_pending, now);
  deadline_ = std::min(deadline_, pacing.deadline());
  return waited && !pacing.waits();
}

haste worker_pacing::on_delivery(paced_worker& to, std::int64_t bytes, nanos now) {
  to.last_used = now;
  const haste hurry = to.pacing.current();
  if (hurry == haste::none) return hurry;
  if (to.watched_bytes == 0) watched_.push_back(&to);
  to.watched_bytes += bytes;
  return hurry;
}

void worker_pacing::end_slice(nanos now) {
  for (paced_worker* one : watched_) {
    one->pacing.on_read(std::exchange(one->watched_bytes, 0), now);
    deadline_ = std::min(deadline_, one->pacing.deadline());
  }
  watched_.clear();
}

void worker_pacing::on_time(nanos now) {
  if (now < deadline_) return;
  deadline_ = nanos::max();
  for (const worker_ptr& one : workers_) {
    if (one->pacing.deadline() <= now) one->pacing.on_deadline(now);
    deadline_ = std::min(deadline_, one->pacing.deadline());
  }
}

} // namespace troupe::jetstream
