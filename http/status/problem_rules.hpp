// Decides what is wrong with a node. Pure. docs/troubleshooting.md states each threshold.
#pragma once

#include <vector>

#include "http/status/problem_history.hpp"
#include "http/status/survey.hpp"

namespace troupe::http {

std::vector<finding> find_problems(const survey& node);

} // namespace troupe::http
