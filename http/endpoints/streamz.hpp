// /streamz: the streams of the whole JetStream cluster, and the servers of their replicas. It asks
// no stream and no other server. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "actors/observe/jetstream_snapshot.hpp"
#include "http/query.hpp"

namespace troupe::http {

struct streamz_options {
  std::string account; // empty: all
  uint64_t offset = 0, limit = 1024;
};

/// An error is the text of a 400.
result<streamz_options> parse_streamz(const query& params);
/// Without streams outside of a JetStream cluster. `all` may be nullptr.
std::string render_streamz(const streamz_options& options, const observe::jetstream_snapshot* all);

} // namespace troupe::http
