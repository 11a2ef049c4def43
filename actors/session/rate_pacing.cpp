#include "actors/session/rate_pacing.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/log_interval.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/socket_progress.hpp"
#include "actors/session/client_hub.hpp"
#include "actors/session/hub_client.hpp"
#include "actors/session/rate_choice.hpp"
#include "protocol/client/parser.hpp"

namespace troupe {
namespace {

/// The bucket fills meanwhile, so a high rate costs no timer for each message.
constexpr std::chrono::milliseconds shortest_rate_pause{2};
constexpr std::chrono::seconds credit_for_last_words{1};

observe::incident pacing_incident(const hub_client& client) {
  const observe::connection_snapshot who = client.report.snapshot(false);
  observe::incident event;
  event.kind = observe::incident_kind::rate_limited;
  event.account = client.access.account().name();
  event.user = who.authorized_user;
  event.client_name = who.name.empty() ? who.mqtt_client : who.name;
  event.ip = who.ip;
  event.cid = who.cid;
  return event;
}

} // namespace

void rate_pacing::choose(hub_client& client, std::unique_ptr<rate_pacing>& kept) {
  const rated_publisher who{client.access.account(), client.access.rules().get(),
                            [&client] { return client.report.snapshot(false).authorized_user; },
                            kept != nullptr};
  const rate_gate::bucket_pair buckets =
      choose_rate_buckets(client.hub().node().rates, who, client.home().now());
  if (kept && kept->gate_.buckets() == buckets) return;
  const auto before = std::exchange(
      kept, buckets[0] || buckets[1] ? std::make_unique<rate_pacing>(client, buckets) : nullptr);
  client.protocol().set_rate_limited(kept != nullptr);
  if (before && kept) kept->acks_ = std::move(before->acks_);
  if (kept && client.has_departed()) kept->on_departed();
  if (before) before->resume();
}

bool rate_pacing::admit(const op& pub) {
  is_charged_ = false;
  if (!gate_.holds_message()
      && (acks_.take(pub.subject, pub.reply, pub.payload)
          || client_.access.will_refuse(pub.subject)))
    return true;
  is_charged_ = admit(pub.payload.size());
  return is_charged_;
}

bool rate_pacing::admit(std::size_t bytes) {
  if (waits()) return false;
  const nanos now = client_.home().now();
  if (was_behind_) last_busy_ = now;
  if (gate_.holds_message()) resumed_at_ = now;
  if (gate_.admit(bytes, now, is_lifted_ ? nanos::max() - now : credit_)) {
    if (resumed_at_ == now) client_.hub().counters().paced_msgs.add(1);
    return true;
  }
  until_ = std::max(gate_.due(), now + shortest_rate_pause);
  has_waited_ = true;
  client_.update_interest();
  client_.arm_flow_timer();
  ++pauses_;
  if (now >= reports_at_) report(now);
  return false;
}

void rate_pacing::resume() {
  if (!waits()) return;
  until_ = nanos::max();
  client_.resume_later();
}

void rate_pacing::allow_last_words() {
  if (std::exchange(credit_, credit_for_last_words) > nanos::zero()) return;
  if (until_ <= client_.home().now() + credit_) resume();
}

bool rate_pacing::lift() {
  // Most of a backlog may lie in the client's own socket, a round trip away.
  constexpr std::chrono::milliseconds quiet_time{250};
  const nanos now = client_.home().now();
  if (!std::exchange(is_lifted_, true))
    was_behind_ = has_ever_waited() && client_.has_paced_input();
  if (!was_behind_) return true;
  resume();
  if (client_.has_paced_input()) last_busy_ = now;
  return now >= last_busy_ + quiet_time;
}

void rate_pacing::report_unread_input() const {
  if (!gate_.holds_message() && !was_behind_) return;
  const double unread = static_cast<double>(client_.io.kept_bytes())
                        + static_cast<double>(unread_socket_bytes(client_.io.socket().fd()));
  if (unread == 0) return;
  observe::incident event = pacing_incident(client_);
  event.category = event.reason = "unread";
  event.detail = "its connection from " + event.ip + " ended while at least "
                 + observe::format_bytes(unread) + " of its input waited";
  static observe::log_interval interval;
  if (interval.is_due())
    log::warn("{} - Paced messages may be lost: {}", client_.report.label(), event.detail);
  observe::record_incident(std::move(event));
}

void rate_pacing::report_refusal() const {
  observe::incident event = pacing_incident(client_);
  event.category = event.reason = "refused";
  event.detail = "too many closed connections wait for its rate limit";
  static observe::log_interval interval;
  if (interval.is_due()) client_.report.log_error("Login refused: " + event.detail);
  observe::record_incident(std::move(event));
}

void rate_pacing::report(nanos now) {
  observe::incident event = pacing_incident(client_);
  event.category = gate_.waits_for_user() ? "user" : "account";
  event.reason = describe_awaited_limit(gate_);
  event.count = std::exchange(pauses_, 0);
  if (reports_at_ == nanos::min())
    log::info("{} - Publisher is paced: {}", client_.report.label(), event.reason);
  reports_at_ = now + std::chrono::seconds(1);
  observe::record_incident(std::move(event));
}

} // namespace troupe
