// Cold storage in the problems, pages and metrics of a node.
//
// Pure.
#pragma once

#include <string_view>
#include <vector>

#include "actors/observe/cold_snapshot.hpp"
#include "http/open_metrics.hpp"
#include "http/status/problem_history.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

void find_cold_problems(const observe::cold_snapshot& cold, std::vector<finding>& found);

/// Writes the members for the store, with the sums of the streams that this node leads.
void write_cold_store(json_writer& w, const observe::cold_snapshot& cold);
/// Writes the object for one stream.
void write_cold_stream(json_writer& w, const observe::cold_stream_snapshot& stream);

void write_cold_metrics(metrics_writer& w, const observe::cold_snapshot& cold);

} // namespace troupe::http
