// The families of /metrics about replication. Pure.
#pragma once

#include "actors/observe/jetstream_snapshot.hpp"
#include "http/open_metrics.hpp"

namespace troupe::http {

/// Nothing outside of a JetStream cluster.
void write_raft_metrics(metrics_writer& w, const observe::jetstream_snapshot& all);

} // namespace troupe::http
