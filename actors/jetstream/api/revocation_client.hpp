// Carries a `revocation_core` for each account that has work, as a client of the API.
//
// Thread: the reactor of its gate, which closes it.
#pragma once

#include <map>
#include <string>

#include "actors/jetstream/api/revocation_core.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/routing/internal_client.hpp"

namespace troupe::jetstream {

class revocation_client {
public:
  /// `id` must differ from the gates', which take no request of their own.
  revocation_client(reactor& home, client_id id);

  void add(const routing::account_ptr& account, routing::rights_change change);
  void close();

private:
  struct job {
    routing::account_ptr account;
    revocation_core core;
    nanos due{}; // nanos::max(): it awaits an answer
  };

  void on_alarm();
  /// May erase the job.
  void advance(job& one);
  void advance_after(job& one, nanos pause);

  reactor& home_;
  routing::spawned_internal_client client_;
  alarm_timer alarm_;
  std::map<std::string, job> jobs_; // by account
};

} // namespace troupe::jetstream
