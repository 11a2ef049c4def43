#include "actors/jetstream/consumer/pull_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::jetstream {
namespace {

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

std::string final_status(const pull_request& left, const status_line& why) {
  const bool times_out =
      why.text == pull_statuses::leadership_change.text && left.idle_heartbeat.count() > 0;
  const status_line& sent = times_out ? pull_statuses::request_timeout : why;
  return sent.has_counts ? status_headers(sent, left.batch, left.max_bytes) : status_headers(sent);
}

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

waiting_pull& pull_queue::add(std::string_view reply, pull_request request, worker_ptr worker,
                              std::int64_t now) {
  waiting_pull& added = waiting_.emplace_back();
  added.reply = reply;
  added.worker = std::move(worker);
  if (request.expires.count() != 0) added.expires = later_by(now, request.expires);
  if (request.idle_heartbeat.count() > 0) added.heartbeat = later_by(now, request.idle_heartbeat);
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
  port_.on_pull({request->reply});
  port_.post({std::move(request->reply), final_status(request->left, why)});
  return waiting_.erase(request);
}

waiting_pull* pull_queue::pick(const pull_offer& offer, std::int64_t now) {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    const pull_request& left = it->left;
    if (it->expires <= now) {
      it = end(it, pull_statuses::request_timeout);
    } else if (left.priority.id != offer.pin) {
      it = left.priority.id.empty() ? std::next(it) : end(it, pull_statuses::wrong_pin_id);
    } else if (it->is_held() || !reaches_thresholds(left.priority, offer)) {
      ++it;
    } else if (left.max_bytes > 0 && offer.bytes > left.max_bytes) {
      it = end(it, pull_statuses::message_too_large);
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
      it = end(it, pull_statuses::request_timeout);
      continue;
    }
    if (it->heartbeat <= now) {
      if (is_stopped && ends_without_messages(*it)) {
        it = end(it, pull_statuses::no_messages);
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
  while (!waiting_.empty())
    end(waiting_.begin(), why);
}

} // namespace troupe::jetstream
