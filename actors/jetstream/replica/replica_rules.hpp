// The safety rules of replicated streams and of their catalog, beside those of `raft_rules.hpp`.
#pragma once

namespace troupe::jetstream {

struct replica_rules {
  bool holds_output = true;     // until the entries before it are committed
  bool confirms_answers = true; // without an entry, by a round of acks
  bool holds_units = true;      // until their entries are writable
  bool syncs_before_checkpoint = true;
  bool reopens_files = true;       // after a deposal with changes that are not committed
  bool doubts_new_replicas = true; // of streams from before the node's last doubt or start
  bool relays_messages = true;     // in a handover
  bool confirms_absence = true;    // "stream not found" needs a barrier at the meta leader
};

/// A server never changes them. The simulation, which runs all nodes in one thread, switches one
/// off to show that its checkers notice.
inline constinit thread_local replica_rules rules_in_force;

} // namespace troupe::jetstream
