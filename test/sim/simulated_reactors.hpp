// The reactors of one simulated server, with the real shards and link shards. No thread drives
// them: each turn is an event, a random moment after the reactor got work.
#pragma once

#include <array>
#include <functional>
#include <memory>

#include "actors/links/link_directory.hpp"
#include "test/sim/event_queue.hpp"

namespace troupe::test {

inline constexpr reactor_index simulated_reactor_count = 2;
/// One that goes by the pool, and one that may have a route of its own.
inline constexpr std::array<const char*, 2> simulated_accounts{"$G", "$SYS"};

class simulated_reactors {
public:
  simulated_reactors(event_queue& events, caf::actor_system& system, std::string server_id,
                     std::string gateway_name);
  ~simulated_reactors();

  /// Runs `what` on the reactor, and lets its turn end soon. Calls do not nest.
  void on(reactor_index r, const std::function<void()>& what);
  /// The same after a read of a socket: the reactor drains its inbox first.
  void on_input(reactor_index r, const std::function<void()>& what);
  routing::shard_actor& shard(reactor_index r, size_t account) {
    return accounts_->get(simulated_accounts.at(account))->shard(r);
  }
  /// Within `on(0)`. The one directory has all accounts, whatever their reactors.
  void add_link(links::server_link& link, const links::link_role& role);
  /// Belongs to reactor 0.
  links::link_directory& directory() { return *directory_; }

private:
  void wake(reactor_index r);
  void turn(reactor_index r);

  event_queue& events_;
  driver_pool drivers_;
  std::shared_ptr<routing::account_directory> accounts_;
  std::unique_ptr<links::link_directory> directory_;
  std::array<bool, simulated_reactor_count> awake_{};
};

} // namespace troupe::test
