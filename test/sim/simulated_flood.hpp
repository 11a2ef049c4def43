// A publisher that is faster than the links, or than its one reader at another server. It waits
// while it is held, as a session does.
#pragma once

#include <set>
#include <string>

#include "test/sim/simulated_clients.hpp"

namespace troupe::test {

/// Has to live until the simulation has shut down.
class simulated_flood final : public routing::subscriber {
public:
  /// `is_reader_slow`: the reader holds the publisher of a few small messages. Otherwise the
  /// messages are large, and only backlogs can. `number` tells floods apart.
  simulated_flood(cluster_simulation& world, size_t number, const client_place& from,
                  const client_place& to, bool is_reader_slow);
  /// When it should be over: the publisher was let go, and with `is_lossless` all has arrived.
  void check(bool is_lossless);

  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription&) override {}
  client_id id() const override { return id_; }

private:
  void on_pace(bool waits);
  void publish_some();

  cluster_simulation& world_;
  const client_id id_;
  const client_place from_, to_;
  const std::string subject_;
  const bool is_reader_slow_;
  routing::subscription* subscription_ = nullptr;
  size_t sent_ = 0, received_ = 0, next_expected_ = 0;
  std::set<client_id> held_; // by the reader: the publisher, with its name and without
  int holds_ = 0;
  bool is_waiting_ = false, was_held_ = false;
};

} // namespace troupe::test
