#include "actors/jetstream/consumer/pull_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_consuming_inboxes = 1024, longest_consuming_inbox = 256;
constexpr std::size_t inboxes_between_sweeps = 8;
constexpr std::chrono::seconds time_to_pull_again{2};

void mark_inbox_busy(const waiting_pull& one, std::int64_t now) {
  if (one.inbox) one.inbox->busy_until = later_by(now, time_to_pull_again);
}

bool reaches_thresholds(const priority_request& wanted, const pull_offer& offer) {
  const auto reached = [](std::int64_t least, std::uint64_t there) {
    return least > 0 && std::cmp_less_equal(least, there);
  };
  return (wanted.min_pending <= 0 && wanted.min_ack_pending <= 0)
         || reached(wanted.min_pending, offer.pending)
         || reached(wanted.min_ack_pending, offer.ack_pending);
}

/// With a timeout, a request with `no_wait` waits for its first message.
bool ends_without_messages(const waiting_pull& one) {
  return one.left.no_wait && (one.was_served || one.left.expires.count() == 0);
}

} // namespace

pull_rest waiting_pull::rest(std::int64_t now) const {
  pull_rest out{left, was_served};
  if (expires != never)
    out.left.expires = std::chrono::nanoseconds(expires > now ? expires - now : 1);
  return out;
}

std::uint64_t pull_queue::demand(std::uint64_t at_most) const {
  std::uint64_t sum = 0;
  for (auto it = waiting_.begin(); it != waiting_.end() && sum < at_most; ++it)
    sum += static_cast<std::uint64_t>(std::max<std::int64_t>(it->left.batch, 0));
  return std::min(sum, at_most);
}

std::shared_ptr<consuming_inbox> pull_queue::inbox_of(std::string_view reply, std::int64_t now) {
  if (const auto at = inboxes_.find(reply); at != inboxes_.end()) return at->second;
  if (++new_inboxes_ > inboxes_between_sweeps + inboxes_.size() / 2) {
    new_inboxes_ = 0;
    std::erase_if(inboxes_, [&](const auto& one) {
      const bool has_requests = one.second.use_count() > 1;
      return !has_requests && (one.second->busy_until <= now || !port_.has_interest(one.first));
    });
  }
  if (inboxes_.size() >= most_consuming_inboxes || reply.size() > longest_consuming_inbox)
    return nullptr;
  return inboxes_.emplace(reply, std::make_shared<consuming_inbox>()).first->second;
}

waiting_pull& pull_queue::add(std::string_view reply, pull_request request, worker_ptr worker,
                              std::int64_t now) {
  waiting_pull& added = waiting_.emplace_back();
  added.reply = reply;
  added.worker = std::move(worker);
  if (request.expires.count() != 0) added.expires = later_by(now, request.expires);
  if (request.idle_heartbeat.count() > 0) {
    added.heartbeat = later_by(now, request.idle_heartbeat);
    added.inbox = inbox_of(reply, now);
  }
  if (added.inbox) {
    added.inbox->batch = std::max(added.inbox->batch, request.batch);
    added.inbox->max_bytes = std::max(added.inbox->max_bytes, request.max_bytes);
  }
  has_no_wait_ = has_no_wait_ || request.no_wait;
  added.left = std::move(request);
  next_deadline_ = std::min({next_deadline_, added.expires, added.heartbeat});
  move_behind_equals(std::prev(waiting_.end()));
  return added;
}

void pull_queue::resume(std::string_view reply, const pull_rest& rest, worker_ptr worker,
                        std::int64_t now) {
  waiting_pull& added = add(reply, rest.left, std::move(worker), now);
  added.was_served = rest.was_served;
  if (added.heartbeat != never) next_deadline_ = added.heartbeat = now;
  if (!rest.is_over) return;
  const auto is_added = [&added](const waiting_pull& one) { return &one == &added; };
  end_at(now, std::ranges::find_if(waiting_, is_added), pull_statuses::request_timeout);
}

std::vector<std::pair<std::string, pull_rest>> pull_queue::export_requests(bool has_limits,
                                                                           std::int64_t now) const {
  const auto is_busy = [now](const auto& inbox) { return inbox && inbox->busy_until > now; };
  std::map<std::string_view, std::pair<std::int64_t, std::int64_t>> sums;
  for (const waiting_pull& one : waiting_) {
    if (!is_busy(one.inbox)) continue;
    auto& [batch, bytes] = sums[one.reply];
    batch += std::clamp<std::int64_t>(one.left.batch, 1, INT32_MAX);
    bytes += std::clamp<std::int64_t>(one.left.max_bytes, 0, INT32_MAX);
  }
  std::vector<std::pair<std::string, pull_rest>> all; // timeouts first, ahead of `max_waiting`
  const auto add_timeout = [&all](const std::string& reply, std::int64_t batch,
                                  std::int64_t bytes) {
    pull_rest& rest = all.emplace_back(reply, pull_rest{}).second;
    rest.is_over = true;
    rest.left.batch = batch;
    rest.left.max_bytes = bytes;
    rest.left.idle_heartbeat = time_to_pull_again; // any: the inbox stays known for a next change
  };
  for (const auto& [reply, inbox] : inboxes_) {
    if (!is_busy(inbox) || !port_.has_interest(reply)) continue;
    const std::int64_t batch = std::max(inbox->batch, sums[reply].first);
    const std::int64_t bytes = std::max(inbox->max_bytes, sums[reply].second);
    if (has_limits && batch > 1) { // in halves, for the reason at `statuses_to_end`
      add_timeout(reply, batch / 2, bytes / 2);
      add_timeout(reply, batch - batch / 2, bytes - bytes / 2);
    } else {
      add_timeout(reply, batch, bytes);
    }
  }
  for (const waiting_pull& one : waiting_)
    if (!is_busy(one.inbox)) all.emplace_back(one.reply, one.rest(now));
  return all;
}

void pull_queue::move_behind_equals(place request) {
  auto before = waiting_.end();
  for (; before != waiting_.begin(); --before) {
    const auto other = std::prev(before);
    if (other != request && other->left.priority.priority <= request->left.priority.priority) break;
  }
  waiting_.splice(before, waiting_, request);
}

pull_queue::place pull_queue::end(place request, const status_line& why) {
  const pull_request& left = request->left;
  port_.on_pull({request->reply});
  port_.post({std::move(request->reply), why.has_counts
                                             ? status_headers(why, left.batch, left.max_bytes)
                                             : status_headers(why)});
  return waiting_.erase(request);
}

pull_queue::place pull_queue::end_at(std::int64_t now, place request, const status_line& why) {
  mark_inbox_busy(*request, now);
  return end(request, why);
}

waiting_pull* pull_queue::pick(const pull_offer& offer, std::int64_t now) {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    const pull_request& left = it->left;
    if (it->expires <= now) {
      it = end_at(now, it, pull_statuses::request_timeout);
    } else if (left.priority.id != offer.pin) {
      it = left.priority.id.empty() ? std::next(it) : end_at(now, it, pull_statuses::wrong_pin_id);
    } else if (it->is_held() || !reaches_thresholds(left.priority, offer)) {
      ++it;
    } else if (left.max_bytes > 0 && offer.bytes > left.max_bytes) {
      it = end_at(now, it, pull_statuses::message_too_large);
    } else if (std::exchange(it->checked_in, slice_) != slice_ && !port_.has_interest(it->reply)) {
      it = waiting_.erase(it);
    } else {
      picked_ = it;
      return &*it;
    }
  }
  return nullptr;
}

void pull_queue::served(std::int64_t bytes, std::int64_t now) {
  mark_inbox_busy(*picked_, now);
  pull_request& left = picked_->left;
  left.batch = std::max<std::int64_t>(left.batch, 1) - 1;
  if (left.max_bytes > 0) {
    left.max_bytes -= bytes;
    if (left.max_bytes == 0) left.batch = 0;
  }
  if (left.batch > 0) {
    picked_->was_served = true;
    if (picked_->heartbeat != never) picked_->heartbeat = later_by(now, left.idle_heartbeat);
    if (size() > 1) move_behind_equals(picked_);
  } else if (left.max_bytes > 0) {
    end(picked_, pull_statuses::batch_completed);
  } else {
    waiting_.erase(picked_);
  }
}

void pull_queue::drop_abandoned() {
  waiting_.remove_if([this](const waiting_pull& one) { return !port_.has_interest(one.reply); });
}

void pull_queue::on_time(std::int64_t now, const std::string& heartbeat, bool is_stopped) {
  next_deadline_ = never;
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    if (it->expires <= now) {
      it = end_at(now, it, pull_statuses::request_timeout);
      continue;
    }
    if (it->heartbeat <= now) {
      if (is_stopped && ends_without_messages(*it)) {
        it = end_at(now, it, pull_statuses::no_messages);
        continue;
      }
      if (!port_.has_interest(it->reply)) {
        it = waiting_.erase(it);
        continue;
      }
      port_.post({it->reply, heartbeat});
      it->heartbeat = later_by(now, it->left.idle_heartbeat);
    }
    next_deadline_ = std::min({next_deadline_, it->expires, it->heartbeat});
    ++it;
  }
}

void pull_queue::end_no_wait(bool also_held) {
  if (!std::exchange(has_no_wait_, false)) return;
  waiting_.remove_if([&](const waiting_pull& one) {
    if (!one.left.no_wait) return false;
    const bool ends = ends_without_messages(one) && (also_held || !one.is_held());
    if (ends) port_.post({one.reply, status_headers(pull_statuses::no_messages)});
    else has_no_wait_ = true;
    return ends;
  });
}

void pull_queue::end_all(const status_line& why) {
  // A consume of nats.js, which has heartbeats, pulls again after a timeout but not after this 409.
  const bool goes_on = why.text == pull_statuses::leadership_change.text;
  while (!waiting_.empty()) {
    const bool times_out = goes_on && waiting_.front().heartbeat != never;
    end(waiting_.begin(), times_out ? pull_statuses::request_timeout : why);
  }
}

} // namespace troupe::jetstream
