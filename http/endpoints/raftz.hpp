// /raftz: this node's members of the Raft groups of one account. Pure.
#pragma once

#include <string>

#include "actors/observe/jetstream_snapshot.hpp"
#include "http/query.hpp"

namespace troupe::http {

struct raftz_options {
  std::string account; // empty: the system account
  std::string group;   // empty: all
};

raftz_options parse_raftz(const query& params);
/// `not_found` outside of a JetStream cluster. `all` may be nullptr.
result<std::string> render_raftz(const raftz_options& options,
                                 const observe::jetstream_snapshot* all);

} // namespace troupe::http
