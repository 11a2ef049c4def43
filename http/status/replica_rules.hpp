// The problems of a JetStream cluster: its founding, its leaders, and replicas that lag. Pure.
#pragma once

#include <vector>

#include "http/status/problem_history.hpp"
#include "http/status/survey.hpp"

namespace troupe::http {

void find_replica_problems(const survey& node, std::vector<finding>& found);

catch_up_progress measure_catch_up(const observe::jetstream_snapshot& all);

} // namespace troupe::http
