// The problems of a node and their evidence as metrics. Pure.
#pragma once

#include "http/open_metrics.hpp"
#include "http/status/status_board.hpp"

namespace troupe::http {

void write_status_metrics(metrics_writer& w, const node_status& status);

} // namespace troupe::http
