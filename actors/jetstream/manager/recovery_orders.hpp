// The manager's part in `troupe cold recover`: a stream whose folder the command fills, as a
// transfer does for a restore. Its id is the prefix of its objects, which no failure leaves for
// deletion.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "actors/jetstream/manager/stream_supervisor.hpp"

namespace troupe::jetstream {

/// Reserves the name and the subjects, and makes the folder.
struct begin_recovery {
  std::string account;
  stream_config config;
  std::uint64_t id = 0;
  std::int64_t created = 0;
  std::function<void(result<stream_place>)> reply;
};
/// Starts the stream, or removes its folder.
struct end_recovery {
  std::string account, name;
  std::uint64_t id = 0;
  bool is_complete = false;
  std::function<void(result<void>)> reply;
};

void recover_stream(const manager_parts& parts, stream_supervisor& supervisor,
                    begin_recovery order);
void recover_stream(const manager_parts& parts, stream_supervisor& supervisor,
                    const end_recovery& order);

} // namespace troupe::jetstream
