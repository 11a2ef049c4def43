// The MQTT clients of `device_test.cpp`. Each checks the messages that it receives.
#pragma once

#include <algorithm>
#include <format>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "test/sim/jetstream/roaming_client.hpp"

namespace troupe::test {

struct fleet_ledger {
  size_t last_sent = 0;                              // orders and settings share their numbers
  std::set<size_t> orders;                           // confirmed
  std::map<std::string, size_t> settings;            // by topic: the latest confirmed one
  std::set<std::pair<std::string, size_t>> accepted; // status topic and connection
  std::map<size_t, nanos> cut_off_since;             // by node
  nanos round_began{}, fault_ended{};
};

/// Each payload ends with a number.
inline size_t number_in_payload(const mqtt::publish_packet& m) {
  return std::stoul(std::string(m.payload.substr(m.payload.find(' ') + 1)));
}

/// Retains "firmware" once, and then publishes orders and settings, one at a time.
class fleet_controller final : public roaming_client {
public:
  fleet_controller(cluster_simulation& world, fleet_ledger& ledger)
      : roaming_client(world, {.id = "controller"}), ledger_(ledger) {}

  bool is_active = true;

private:
  void on_connack(bool) override { topic_.clear(); }

  void on_tick() override {
    if (!topic_.empty() && world_.time - sent_at_ > 2 * options.timeout)
      return roam("has no PUBACK");
    if (!topic_.empty() || !is_active) return;
    const size_t number = ledger_.settings.empty() ? 0 : ++ledger_.last_sent;
    // Topics change, or a later value would hide a gap. Two connections have no common order.
    if (number == 0) topic_ = "firmware";
    else if (number % 3 == 0) topic_ = std::format("settings/{}-{}", connection_, number / 18);
    else topic_ = "orders";
    sent_at_ = world_.time;
    publish(topic_, std::to_string(number), 1, topic_ != "orders");
  }

  void on_ack(mqtt::packet_id) override {
    if (topic_ == "orders") ledger_.orders.insert(ledger_.last_sent);
    else ledger_.settings[topic_] = ledger_.last_sent;
    topic_.clear();
  }

  fleet_ledger& ledger_;
  std::string topic_; // of the message that awaits its PUBACK
  nanos sent_at_{};
};

/// With a will it is a device. Without one it is a watcher of the devices' status.
class fleet_subscriber final : public roaming_client {
public:
  fleet_subscriber(cluster_simulation& world, fleet_ledger& ledger, roaming_options how)
      : roaming_client(world, std::move(how)), ledger_(ledger) {}

  std::string status_topic() const { return "status/" + options.id; }

  /// A violation, or nothing.
  std::string find_gap() const {
    if (is_dead()) return {};
    if (!is_connected() || !subscribed_after_) return options.id + " is not subscribed";
    for (const auto& [topic, latest] : ledger_.settings)
      if (const auto own = settings_.find(topic); own == settings_.end() || own->second < latest)
        return std::format("{} lacks the setting {} of {}", options.id, latest, topic);
    for (const size_t order : ledger_.orders)
      if (order > *subscribed_after_ && !orders_.contains(order))
        return std::format("{} lacks the order {}", options.id, order);
    return {};
  }

private:
  struct sightings {
    size_t online = 0, online_here = 0; // the latest one: ever, and on this connection
    std::set<size_t> wills;
  };

  void on_connack(bool is_session_present) override {
    if (options.is_clean) subscribed_after_.reset();
    if (subscribed_after_ && !is_session_present) world_.fail(options.id + " has lost its session");
    ledger_.accepted.emplace(status_topic(), connection_);
    settings_.clear();
    for (auto& [topic, seen] : devices_)
      seen.online_here = 0;
    const bool announces_first = world_.below(2) == 0;
    if (announces_first) announce();
    subscribe("firmware", 0); // needs no store, so it is granted during an outage
    subscribe("settings/+", 1);
    if (!options.has_will) subscribe("status/+", 1);
    orders_request_ = subscribe("orders", 1);
    if (!announces_first) announce();
  }

  void announce() {
    if (!options.has_will) return;
    const auto qos = static_cast<uint8_t>(world_.below(2));
    publish(status_topic(), std::format("online {}", connection_), qos, true);
  }

  void on_ack(mqtt::packet_id id) override {
    if (id == orders_request_ && !subscribed_after_) subscribed_after_ = ledger_.last_sent;
  }

  void on_message(const mqtt::publish_packet& m) override {
    if (m.topic.starts_with("status/")) return watch(m);
    if (m.topic == "orders") {
      orders_.insert(number_in_payload(m));
      if (*accepted_at_ < ledger_.round_began && ledger_.round_began < ledger_.fault_ended)
        ++world_.paths[rare_path::order_after_fault];
      return;
    }
    settings_[std::string(m.topic)] = number_in_payload(m);
    if (m.retain && world_.time - *accepted_at_ > std::chrono::seconds(5))
      ++world_.paths[rare_path::late_retained];
  }

  void watch(const mqtt::publish_packet& m) {
    const std::string topic(m.topic);
    const size_t number = number_in_payload(m);
    // A paused node may read an abandoned CONNECT after its successor, and must take it for new.
    if (m.retain || m.qos == 0 || !ledger_.accepted.contains({topic, number})) return;
    sightings& seen = devices_[topic];
    if (m.payload.starts_with("online")) {
      if (seen.wills.contains(number - 1)) ++world_.paths[rare_path::will_before_return];
      seen.online = std::max(seen.online, number);
      seen.online_here = std::max(seen.online_here, number);
      return;
    }
    // A resumed session gets the messages in flight again.
    const size_t latest = seen.wills.insert(number).second ? seen.online : seen.online_here;
    if (number < latest)
      world_.fail(std::format("{} got offline {} behind online {} on {}", options.id, number,
                              latest, topic));
  }

  nanos time_cut_off() const {
    const auto since = ledger_.cut_off_since.find(node_);
    if (!options.has_will || since == ledger_.cut_off_since.end()) return {};
    return world_.time - std::max(since->second, *accepted_at_);
  }

  void on_tick() override {
    if (time_cut_off() > std::chrono::seconds(35))
      world_.fail(host_of_node(node_) + " is cut off, and keeps " + options.id);
  }

  void on_closed() override {
    if (time_cut_off() > std::chrono::seconds(20))
      ++world_.paths[rare_path::closed_by_cut_off_node];
  }

  fleet_ledger& ledger_;
  mqtt::packet_id orders_request_{};
  std::optional<size_t> subscribed_after_; // the last order that was sent before the SUBACK
  std::set<size_t> orders_;
  std::map<std::string, size_t> settings_; // by topic: the last one on this connection
  std::map<std::string, sightings> devices_;
};

/// Reads the retained status of all devices with each new connection.
class fleet_auditor final : public roaming_client {
public:
  explicit fleet_auditor(cluster_simulation& world) : roaming_client(world, {.id = "auditor"}) {}

  void read_again() {
    retained_.clear();
    roam("reads again");
  }

  /// A violation, or nothing.
  std::string check(const fleet_subscriber& device) {
    const std::string& status = retained_[device.status_topic()];
    if (status.starts_with(device.is_dead() ? "offline" : "online")) return {};
    return std::format("{} is {}, and retained as '{}'", device.options.id,
                       device.is_dead() ? "dead" : "connected", status);
  }

private:
  void on_connack(bool) override { subscribe("status/+", 0); }
  void on_message(const mqtt::publish_packet& m) override {
    if (m.retain) retained_[std::string(m.topic)] = m.payload;
  }

  std::map<std::string, std::string> retained_;
};

} // namespace troupe::test
