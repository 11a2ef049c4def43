// The limits of account and server that a stream checks its consumers against.
#pragma once

#include <cstdint>

#include "protocol/jetstream/limits.hpp"
#include "protocol/release.hpp"

namespace troupe::jetstream {

struct consumer_limits {
  jetstream_limits account;
  jetstream_server_limits server;
  /// For streams and accounts without a limit of their own; none unless above 0.
  std::int64_t default_max_consumers = 0;
  shared_level level{};
};

} // namespace troupe::jetstream
