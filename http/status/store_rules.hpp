// The problems of the store: messages and streams that it does not serve, and a slow disk. Pure.
#pragma once

#include <vector>

#include "http/status/problem_history.hpp"
#include "http/status/survey.hpp"

namespace troupe::http {

void find_store_problems(const survey& node, std::vector<finding>& found);

} // namespace troupe::http
