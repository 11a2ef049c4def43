// The problems, metrics and health of the lanes (actors/workers). Pure.
#pragma once

#include <span>
#include <vector>

#include "actors/observe/lane_snapshot.hpp"
#include "http/open_metrics.hpp"
#include "http/status/problem_history.hpp"
#include "protocol/result.hpp"

namespace troupe::http {

using lane_list = std::span<const observe::lane_snapshot>;

void find_lane_problems(lane_list lanes, observe::wall_time now, std::vector<finding>& found);
void write_lane_metrics(metrics_writer& w, lane_list lanes);
/// Returns an error while a lane that writes messages is stuck, since no publish can be
/// acknowledged then. With `is_meta_only`, it checks only the lane that writes the Raft log.
result<void> check_write_lanes(lane_list lanes, bool is_meta_only);

} // namespace troupe::http
