// Carries an `account_channel` on its reactor. It starts with the account's first MQTT connection
// there, and ends a while after the last. If it fails, those connections close, and the next one
// starts another.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "actors/mqtt/account_agent.hpp"
#include "actors/mqtt/channel/account_channel.hpp"
#include "actors/mqtt/mqtt_service.hpp"

namespace troupe::mqtt {

channel_terms terms_of(const routing::account& account, const node_policy& policy,
                       const mqtt_service& service);

class channel_actor final : public account_agent, private channel_port {
public:
  channel_actor(caf::actor_config& cfg, std::shared_ptr<mqtt_service> service,
                routing::account_ptr account);

  const char* name() const override { return "mqtt channel"; }
  /// nullptr: the node stops.
  account_channel* for_new_client();

private:
  // account_agent
  bool take(const routing::message& m) override { return channel_->on_message(m); }
  nanos work() override;
  void on_close_devices() override;
  void on_end(bool has_failed) override;

  // channel_port
  bool publish(const message_parts& message, std::string_view reply) override {
    return account_agent::send(message, reply);
  }
  bool has_interest(std::string_view subject, std::string_view own_queue) override;
  std::vector<std::string> live_groups(std::string_view subject) override;
  void listen(const std::string& filter) override { subscribe(filter); }
  bool has_retained_memory() override;
  void work_soon() override { soon(); }
  const channel_terms& terms() override { return terms_; }
  nanos now() const override { return home().now(); }
  int64_t unix_us() const override;
  void log_info(std::string_view text) override;
  void report(std::string_view category, std::string text) override;

  void follow_terms();
  void show();

  std::shared_ptr<mqtt_service> service_;
  std::optional<account_channel> channel_;
  // `terms_` were made from these.
  node_policy_ptr policy_;
  routing::account::rules_ptr rules_;
  link_census_ptr census_;
  channel_terms terms_;
  channel_status shown_;
  nanos checked_at_{}, idle_since_{};
  uint64_t memory_watch_ = 0;
  bool has_memory_ = false, is_closing_ = false;
};

} // namespace troupe::mqtt
