// Streams and consumers in /healthz and /actorz. Pure.
#pragma once

#include "http/monitor_source.hpp"

namespace troupe::http {

/// A stream that is offline, cannot write or is not current makes the node unhealthy, and in a
/// cluster so does a member of the meta group that is not current. A consumer counts only if the
/// request names it. `found` holds only the account and the stream that the request names.
void add_stream_health(observe::health_snapshot& health, const health_request& request,
                       const result<observe::jetstream_snapshot_ptr>& found);
/// The server was removed from its JetStream cluster.
void add_removal_health(observe::health_snapshot& health, const health_request& request);

/// The manager, with the streams as its children and their consumers below them.
observe::actor_snapshot stream_actors(const observe::jetstream_snapshot& all);

} // namespace troupe::http
