// /leafz: the leaf connections. Pure.
#pragma once

#include <string>

#include "actors/observe/leaf_snapshot.hpp"
#include "http/query.hpp"

namespace troupe::http {

struct leafz_options {
  bool subs = false;
  std::string account; // empty: all
};

/// An error is the text of a 400.
result<leafz_options> parse_leafz(const query& params);

std::string render_leafz(const leafz_options& options, const observe::node_snapshot& node,
                         const observe::leaf_snapshot& leafs, observe::wall_time now);

} // namespace troupe::http
