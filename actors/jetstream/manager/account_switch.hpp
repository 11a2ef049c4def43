// Applies the configuration and the claims to accounts: their limits, and whether they have
// JetStream. An account that gains or loses it closes its streams, waits for all gates and opens
// its streams, in this order and apart from other accounts.
//
// Thread: the manager's.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/manager/stream_supervisor.hpp"
#include "actors/session/node_context.hpp"

namespace troupe::jetstream {

/// All gates have taken a change of accounts, and its interest has left.
struct gates_updated {
  std::uint64_t number = 0;
};

class account_switch {
public:
  /// `to_manager` is called on any thread, and leads to `on_gates_updated`.
  account_switch(const manager_parts& parts, std::shared_ptr<node_context> node,
                 stream_supervisor& supervisor, std::function<void(gates_updated)> to_manager)
      : parts_(parts), catalog_(*parts.catalog), node_(std::move(node)), supervisor_(supervisor),
        to_manager_(std::move(to_manager)) {}

  /// For both, `then` follows when clients on all reactors see the effect.
  void apply_policy(continuation then);
  void apply(const std::vector<std::string>& names, continuation then);
  void on_gates_updated(const gates_updated& what);
  /// `then` follows when the account is not switching; its streams may still be opening.
  void when_steady(const std::string& account, continuation then);
  /// Raises a default `max_file` that is far below the value that a start would choose now.
  void follow_volume();
  /// Closes the streams of all accounts, for good.
  void stop();
  bool is_idle() const { return at_gates_.empty(); }

private:
  struct change {
    std::string name;
    account_entry* entry = nullptr;
    routing::account_ptr account; // nullptr: the node has none of that name
    bool replaces = false;        // the entry belongs to an account that was dropped
    bool switches = false;        // its streams close or open
    account_share share;
    std::shared_ptr<api_counters> counters;
  };

  change change_of(const std::string& name) const;
  void close(const std::string& name, continuation then);
  void commit(const std::vector<change>& changes, const continuation& each_done);
  void open(const change& next, const continuation& then);
  void offer_scopes(routing::account& account, bool has_jetstream) const;
  void apply_limits();

  const manager_parts& parts_;
  stream_catalog& catalog_;
  std::shared_ptr<node_context> node_;
  stream_supervisor& supervisor_;
  std::function<void(gates_updated)> to_manager_;
  std::map<std::string, std::vector<continuation>> switching_; // with the work that waits for each
  std::map<std::uint64_t, continuation> at_gates_;
  std::uint64_t numbers_ = 0;
  bool has_opened_ = false; // an account, since the limits were applied
  bool is_stopped_ = false;
};

} // namespace troupe::jetstream
