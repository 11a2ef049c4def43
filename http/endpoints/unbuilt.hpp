// Pages of features that are not built yet: their true, empty state, shaped as the NATS server's
// when the feature is off. Pure.
#pragma once

#include "actors/observe/snapshots.hpp"
#include "http/query.hpp"

#include <cstdint>
#include <string>

namespace troupe::http {

struct raftz_options {
  std::string account; // empty: the system account
  std::string group;   // empty: all
};

struct ipqueuesz_options {
  bool all = false;   // empty queues, too
  std::string filter; // only queues with this in their name
};

/// An error is the text of a 400.
raftz_options parse_raftz(const query& params);
result<ipqueuesz_options> parse_ipqueuesz(const query& params);

/// Always the text of a 404: there is no group.
result<std::string> render_raftz(const raftz_options& options);
std::string render_ipqueuesz(const ipqueuesz_options& options, const observe::node_snapshot& node);

} // namespace troupe::http
