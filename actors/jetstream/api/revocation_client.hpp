// Carries a `revocation_core` for each account that has work, as a client of the API, and the
// `withdrawal_core`s, whose notices pass through the system account.
//
// Thread: the reactor of its gate, which closes it.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "actors/jetstream/api/revocation_core.hpp"
#include "actors/jetstream/api/withdrawal_core.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/routing/internal_client.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {

class revocation_client {
public:
  /// `id` must differ from the gates', which take no request of their own. `system` may be
  /// nullptr.
  revocation_client(reactor& home, client_id id, routing::account_ptr system);

  void add(const routing::account_ptr& account, routing::rights_change change);
  void close();

private:
  struct job {
    routing::account_ptr account;
    revocation_core core;
    nanos due{}; // nanos::max(): it awaits an answer
  };

  struct watched_account {
    std::weak_ptr<routing::account> account;
    withdrawal_core core;
  };

  void revoke(const routing::account_ptr& account, routing::rights_change change);
  void on_notice(std::string_view json);
  /// Runs `step` on the account's core with its ledger, and sends the notices that it returns.
  template <class Step>
  void step_withdrawals(watched_account& watched, Step step);
  void forget_gone_peers(watched_account& watched);
  /// Returns the account's entry in `watched_`, which it adds if need be.
  watched_account& watch(const routing::account_ptr& account);
  /// Ends the account's questions that are due, and revokes the rights that no session holds.
  void settle_questions(watched_account& watched);
  void on_alarm();
  /// May erase the job.
  void advance(job& one);
  void advance_after(job& one, nanos pause);

  reactor& home_;
  routing::spawned_internal_client client_;
  alarm_timer alarm_;
  std::map<std::string, job> jobs_; // by account
  const routing::account_ptr system_;
  std::map<std::string, watched_account> watched_; // those with logins that may differ, by name
  std::set<std::string> asking_;                   // those of them with open questions
  std::size_t prune_at_ = 0;                       // the size at which deleted accounts are dropped
  const std::string node_ = nuid().next();         // its name in the notices
  bool is_subscribed_ = false;
};

} // namespace troupe::jetstream
