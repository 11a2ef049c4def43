// Operator mode of a node: the accounts that operators signed, wired to routing and to the sessions.
//
// Thread: made before the node runs; afterwards any.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "actors/auth/claims_requests.hpp"
#include "actors/auth/operator_accounts.hpp"
#include "actors/session/node_context.hpp"
#include "actors/session/session_messages.hpp"
#include "actors/workers/timed_task.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// Has the sessions of a node look at their rules again, as long as the node runs. Any thread.
class session_renewal {
public:
  void open(std::vector<hub_handle> hubs, std::shared_ptr<node_context> context);
  /// What this account allows has changed.
  void renew(const std::string& account);
  /// An issuer's keys have changed.
  void renew_all();
  /// Returns when all do. Any thread that may wait; no hub's.
  void wait();
  void close();

private:
  std::mutex mutex_;
  std::vector<hub_handle> hubs_;
  std::shared_ptr<node_context> context_;
};

struct operator_parts {
  std::shared_ptr<operator_accounts> accounts;
  std::shared_ptr<timed_task> activations;  // ends the imports whose activations have expired
  std::shared_ptr<claims_requests> claims;  // what the resolver is asked over the system account
};

/// Accounts become those of `context` when somebody uses them; sessions are renewed when what their
/// account says has changed; `on_rules` gets the name of each account with new rules.
/// Errors: what keeps a node from starting.
result<operator_parts> make_operator_accounts(
  const config::server_options& options, std::weak_ptr<node_context> context,
  std::shared_ptr<session_renewal> renewal, std::function<void(const std::string&)> on_rules);

/// What a reload makes of operator mode: whom it trusts and where accounts come from. Who keeps accounts in
/// a directory takes pushed ones into the new one; whether there are any to be pushed is settled at the start.
/// The function puts it in force and may look all accounts up. Errors: what refuses the reload.
result<std::function<void()>> prepare_operator_reload(
  const config::server_options& before, const config::server_options& after,
  const operator_parts& running);

} // namespace troupe
