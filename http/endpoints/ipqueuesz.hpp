// /ipqueuesz: the internal queues. Pure.
#pragma once

#include "actors/observe/snapshots.hpp"
#include "http/query.hpp"

#include <cstdint>
#include <string>

namespace troupe::http {

struct ipqueuesz_options {
  bool all = false;   // empty queues, too
  std::string filter; // only queues with this in their name
};

/// An error is the text of a 400.
result<ipqueuesz_options> parse_ipqueuesz(const query& params);

std::string render_ipqueuesz(const ipqueuesz_options& options, const observe::node_snapshot& node);

} // namespace troupe::http
