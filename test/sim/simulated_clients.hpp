// The clients of a simulated cluster, and the checks of what they receive.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

/// One client: there is one for each account on each reactor of each running server.
struct client_place {
  simulated_server* server = nullptr;
  reactor_index reactor = 0;
  size_t account = 0;
  auto operator<=>(const client_place&) const = default;
};

/// Runs `what` as input of that client.
void on_shard(const client_place& at, const std::function<void(routing::shard_actor&)>& what);

/// Violations go to `cluster_simulation::fail`.
class simulated_clients final : public routing::subscriber {
public:
  /// `has_exact_weights`: false with gateways, which announce each queue group with a weight of 1.
  simulated_clients(cluster_simulation& world, bool has_exact_weights)
      : world_(world), has_exact_weights_(has_exact_weights) {}

  /// Returns the subscription's number. Each subscription answers the requests that it gets, some
  /// of them after a `_GR_` prefix has expired.
  size_t subscribe(const client_place& at, const std::string& filter, const std::string& queue);
  void unsubscribe(size_t number);
  void unsubscribe_all();
  /// Returns the message's number.
  size_t publish(const client_place& at, const std::string& subject, const std::string& reply = {});
  /// Subscribes to a new inbox, and publishes right behind that.
  void request(const client_place& at, const std::string& subject);

  /// A second from now the group must have got the message.
  void expect_in_group(size_t message, const std::string& queue);
  /// In a quiet cluster: the shard there knows exactly the subscriptions to the subject, and a
  /// message reaches them all.
  void expect_exact(const client_place& at, const std::string& subject);

  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription&) override {}
  client_id id() const override { return client_id{1}; }

private:
  struct subscribed {
    client_place at;
    std::string filter, queue;
    routing::subscription* handle = nullptr; // nullptr: it has ended
    std::map<client_place, size_t> latest;   // message, by publisher
  };
  struct published {
    client_place at;
    std::string subject;
    nanos when{};
    std::set<size_t> receivers; // outside of groups
    std::set<std::string> groups;
  };

  void respond(const client_place& at, size_t request, const std::string& inbox, bool is_late);
  void require(bool holds, size_t message, const char* violation);

  cluster_simulation& world_;
  const bool has_exact_weights_;
  std::deque<subscribed> subscriptions_;
  std::deque<published> messages_;
};

} // namespace troupe::test
