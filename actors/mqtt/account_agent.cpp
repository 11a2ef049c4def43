#include "actors/mqtt/account_agent.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <exception>
#include <utility>

#include "actors/mqtt/node_board.hpp"
#include "actors/routing/message_trace.hpp"

namespace troupe::mqtt {

account_agent::account_agent(caf::actor_config& cfg, routing::account_ptr account, client_id id)
    : pinned(cfg), account_(std::move(account)), id_(id),
      alarm_([](void* self, nanos) { static_cast<account_agent*>(self)->soon(); }, this) {}

account_agent::behavior_type account_agent::make_behavior() {
  return {
      [this](const agent_wake&) { soon(); },
      [this](const close_devices&) {
        if (!has_ended_) on_close_devices();
      },
  };
}

void account_agent::subscribe(std::string_view filter, std::string_view queue) {
  subscriptions_.reserve(subscriptions_.size() + 1);
  if (routing::subscription* sub = shard().subscribe(this, filter, queue, "mqtt"))
    subscriptions_.push_back(sub);
}

bool account_agent::deliver(routing::subscription& sub, const routing::message& m) {
  if (m.trace && m.trace->only()) return false;
  ++sub.delivered;
  count_messages(1, home().now());
  return take(m);
}

bool account_agent::send(const message_parts& message, std::string_view reply) {
  // The API of a domain is a mapping.
  const auto mapped =
      message.subject.starts_with("$JS.") ? shard().map(message.subject) : std::nullopt;
  routing::message m;
  m.subject = mapped ? *mapped : message.subject;
  m.reply = reply;
  m.payload = message.body;
  if (!message.headers.empty()) {
    m.payload = joined_.assign(message.headers).append(message.body);
    m.header_bytes = static_cast<int32_t>(message.headers.size());
  }
  m.producer = {home().index(), id_};
  return !m.subject.empty() && shard().publish(m, nullptr);
}

/// A call from within `work` is covered by its result.
void account_agent::schedule() {
  if (has_ended_ || is_working_) return;
  until_worked_ = caf::strong_actor_ptr(ctrl());
  home().publish_later(*this);
}

void account_agent::at_turn_end() {
  const caf::strong_actor_ptr alive = std::exchange(until_worked_, nullptr);
  if (has_ended_) return;
  const busy_scope busy(*this);
  try {
    is_working_ = true;
    const nanos due = work();
    is_working_ = false;
    if (has_ended_ || due == nanos::max()) return;
    if (due <= home().now())
      return caf::anon_send(caf::actor_cast<agent_handle>(ctrl()), agent_wake{});
    if (!alarm_.armed() || due < alarm_at_) home().timers().arm(alarm_, alarm_at_ = due);
  } catch (const std::exception& e) {
    on_failure(e);
  }
}

void account_agent::on_failure(const std::exception& e) {
  report_trouble(account_->name(), "failure", std::string(name()) + " has failed: " + e.what());
  retire(true);
}

void account_agent::retire(bool has_failed) {
  if (has_ended_) return;
  end(has_failed);
  end_with(caf::exit_reason::user_shutdown);
}

void account_agent::end(bool has_failed) {
  if (std::exchange(has_ended_, true)) return;
  alarm_.cancel();
  on_end(has_failed);
  if (!subscriptions_.empty()) shard().unsubscribe_all(std::exchange(subscriptions_, {}));
}

} // namespace troupe::mqtt
