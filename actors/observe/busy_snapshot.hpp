// The actors and accounts that have taken the reactors' time lately.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::observe {

/// An actor's description of itself.
struct actor_facts {
  std::string kind, name;
  std::string account; // empty if it works for none, or for several
  uint64_t queued_msgs = 0, queued_bytes = 0;
  bool is_provisional = false; // the account may still change
};

struct busy_snapshot {
  struct load {
    double share = 0; // of one core
    double msgs_per_second = 0;
  };
  struct actor {
    actor_facts facts;
    unsigned reactor = 0;
    load recent;
  };
  struct account {
    double share = 0;
    std::chrono::nanoseconds total{}; // since the start
  };
  struct turn {
    std::chrono::nanoseconds took{}; // zero if no turn was long
    actor_facts actor;               // has taken the largest part
  };
  struct reactor {
    double share = 0;                 // measured, not sampled
    std::chrono::nanoseconds total{}; // since the start
    turn longest;
  };

  std::vector<actor> actors;
  std::map<std::string, account> accounts;
  std::vector<reactor> reactors;
};

} // namespace troupe::observe
