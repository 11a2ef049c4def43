// A publisher that is faster than the links, or than a reader at another server. It waits and
// hurries as a session does.
#pragma once

#include <set>
#include <string>

#include "actors/session/publisher_pacing.hpp"
#include "test/sim/simulated_clients.hpp"

namespace troupe::test {

enum class flood_kind : uint8_t {
  large,          // only backlogs hold its publisher
  holding_reader, // holds the publisher of a few small messages, for a moment each time
  lagging_reader, // lags for longer than the flood takes, beside a subscriber that keeps up
};

/// Has to live until the simulation has shut down.
class simulated_flood final : public routing::subscriber {
public:
  /// `number` tells floods apart.
  simulated_flood(cluster_simulation& world, size_t number, const client_place& from,
                  const client_place& to, flood_kind kind);
  /// When it should be over: the publisher was let go, and with `is_lossless` all has arrived.
  void check(bool is_lossless);

  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription&) override {}
  bool keeps_up(const routing::message&) const override { return kind_ == flood_kind::large; }
  client_id id() const override { return id_; }

private:
  struct healthy_reader final : routing::subscriber {
    bool deliver(routing::subscription&, const routing::message&) override { return true; }
    void expired(routing::subscription&) override {}
    client_id id() const override { return client_id{1}; }
  };

  void on_pace(const pace_notice& notice);
  void slow_down(const routing::producer_ref& who);
  void publish_some();

  cluster_simulation& world_;
  const client_id id_;
  const client_place from_, to_;
  const std::string subject_;
  const flood_kind kind_;
  publisher_pacing pacing_;
  healthy_reader healthy_;
  routing::subscription* subscription_ = nullptr;
  routing::subscription* healthy_subscription_ = nullptr;
  size_t sent_ = 0, received_ = 0, next_expected_ = 0;
  std::set<client_id> held_; // by the reader: the publisher, with its name and without
  int holds_ = 0;
  bool is_waiting_ = false, was_held_ = false, was_hurried_ = false;
  bool has_waited_for_lag_ = false;
};

} // namespace troupe::test
