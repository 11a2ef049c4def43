#include "actors/routing/interest_feed.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <exception>
#include <stdexcept>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/routing/shard_actor.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::routing {

void interest_feed::send() {
  if (has_lost_changes_) throw std::runtime_error("a change of interest is lost");
  if (!shard_.peers_ || !shard_.core_.has_interest_changes()) return;
  has_lost_changes_ = true;
  const interest_batch_ptr batch = std::make_shared<const interest_batch>(
      interest_batch{shard_.core_.self(), shard_.core_.take_interest_changes()});
  if (!batch->changes.empty()) shard_.peers_->announce({&batch, 1});
  has_lost_changes_ = false;
}

void interest_feed::send_all(reactor_index to) const {
  if (!shard_.peers_) return;
  const interest_batch_ptr batch = std::make_shared<const interest_batch>(
      interest_batch{shard_.core_.self(), shard_.core_.all_local_interest(), true});
  caf::anon_send(shard_.peers_->at(to), batch);
}

void interest_feed::expect_from_links(interest_batch_ptr batch) {
  if (shard_.peers_ && !shard_.peers_->shared()) expected_.push_back(std::move(batch));
}

void interest_feed::take_from_links() {
  while (!expected_.empty()) {
    taken_.splice(taken_.end(), expected_, expected_.begin());
    take_in(taken_.back());
  }
}

void interest_feed::take(const interest_batch_ptr& batch) {
  if (!taken_.empty() && taken_.front() == batch) return taken_.pop_front();
  if (!expected_.empty() && expected_.front() == batch) expected_.pop_front();
  take_in(batch);
}

void interest_feed::watch_private(std::function<void(const interest_change&)> tell) {
  on_private_ = std::move(tell);
  if (shard_.peers_) shard_.peers_->report_private_interest(shard_.core_.self());
}

/// A batch that fails halfway comes again: nobody would miss the messages that half of it leaves
/// out.
void interest_feed::take_in(const interest_batch_ptr& batch) {
  shard_core& core = shard_.core_;
  try {
    if (batch->whole) core.forget(batch->from);
    for (const interest_change& change : batch->changes) {
      if (core.reads_shared_interest()) core.notice(change);
      else core.apply(batch->from, change);
    }
    for (const interest_change& change : batch->changes) {
      if (is_publish_group(change.queue)) shard_.note_group_interest(change.subject, change.queue);
      shard_.note_repeat_interest(change.subject, change.queue);
    }
    if (on_private_ && batch->from >= shard_.links_place_)
      for (const interest_change& change : batch->changes)
        if (is_private_subject(change.subject)) on_private_(change);
  } catch (const std::exception& e) {
    if (!retry(batch, e.what())) throw;
  }
}

bool interest_feed::retry(const interest_batch_ptr& batch, const char* why) {
  shard_.counters_->failures.add(1);
  log::error("{}: the interest of reactor {} is asked for anew: {}", shard_.label(), batch->from,
             why);
  if (!shard_.peers_ || !retries_.spend(shard_.home().now())) return false;
  const reactor_index self = shard_.core_.self();
  if (shard_.core_.reads_shared_interest()) {
    caf::anon_send(shard_.peers_->at(self), batch); // the table has it, and only watchers missed it
    return true;
  }
  shard_.core_.forget(batch->from);
  caf::anon_send(shard_.peers_->at(std::min(batch->from, shard_.links_place_)),
                 interest_wanted{self});
  return true;
}

} // namespace troupe::routing
