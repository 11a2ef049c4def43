// /actorz: the tree of supervised actors, and the busiest ones. Troupe's own page. Pure.
#pragma once

#include "actors/observe/busy_snapshot.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "http/open_metrics.hpp"
#include "protocol/json/writer.hpp"

#include <string>

namespace troupe::http {

std::string render_actorz(const observe::actor_snapshot& root, const observe::busy_snapshot& busy,
                          const observe::jetstream_snapshot* streams, const std::string& server_id,
                          observe::wall_time now);

/// Writes the member `busy`.
void write_busy(json_writer& w, const observe::busy_snapshot& busy);
/// Writes the member `longest_turn_actor`, if the turn was long.
void write_turn_actor(json_writer& w, const observe::busy_snapshot::turn& turn);
void write_busy_metrics(metrics_writer& w, const observe::busy_snapshot& busy);

} // namespace troupe::http
