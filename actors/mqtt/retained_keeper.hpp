// Carries a `keeper_core` on its account's reactor, from the first MQTT connection that finds no
// JetStream until the account or the node ends. If it fails, a channel starts another.
#pragma once

#include <memory>
#include <utility>

#include "actors/mqtt/account_agent.hpp"
#include "actors/mqtt/mqtt_service.hpp"
#include "actors/mqtt/retained/keeper_core.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"

namespace troupe::mqtt {

class retained_keeper final : public account_agent, private keeper_port {
public:
  retained_keeper(caf::actor_config& cfg, std::shared_ptr<mqtt_service> service,
                  routing::account_ptr account)
      : account_agent(cfg, std::move(account), client_id{}), service_(std::move(service)),
        core_(*this, service_->memory_domain(), channel_id{random_seed()}) {}

  const char* name() const override { return "mqtt retained memory"; }

private:
  bool take(const routing::message& m) override {
    core_.on_message(m);
    soon();
    return true;
  }
  nanos work() override {
    const node_policy_ptr policy = service_->node().policy();
    if (service_->node().accounts->find(account()->name()) != account()) {
      retire();
      return nanos::max();
    }
    const nanos due =
        core_.work({home().now(), cluster_time() / 1'000'000, policy->options->max_payload,
                    service_->has_links(*policy->options)});
    observe::mqtt_account row;
    row.name = account()->name();
    row.retained_in_memory = core_.memory().size();
    row.retained_bytes = core_.memory().bytes();
    service_->board().set(this, std::move(row));
    return due;
  }
  void on_end(bool) override { service_->on_keeper_end(*account(), this); }

  bool publish(const message_parts& message, std::string_view reply) override {
    return account_agent::send(message, reply);
  }
  void listen(const std::string& filter, std::string_view queue) override {
    subscribe(filter, queue);
  }
  void report(std::string_view category, std::string text) override {
    report_trouble(account()->name(), category, std::move(text));
  }

  std::shared_ptr<mqtt_service> service_;
  keeper_core core_;
};

} // namespace troupe::mqtt
