// The last hour of the streams with a replica on this node, taken from its surveys.
//
// Pure. It follows 200 streams, with at most 400 samples each: about 2.5 MB.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/snapshots.hpp"

namespace troupe::http {

struct stream_sample {
  observe::wall_time at{};
  std::uint64_t messages = 0, bytes = 0, last_seq = 0;
};

class stream_history {
public:
  static constexpr std::size_t most_streams = 200;
  /// A stream gives way to one whose last message is so much newer.
  static constexpr std::chrono::seconds displaced_after{600};
  using stream_name = std::pair<std::string, std::string>; // account and stream

  void add(const observe::jetstream_snapshot& all, observe::wall_time now);
  std::deque<stream_sample> samples_of(const stream_name& stream) const;

private:
  struct series {
    std::deque<stream_sample> samples;
    api_time created;
    std::int64_t last_message = 0; // Unix seconds

    void add(const stream_info& info, observe::wall_time now);
  };

  std::map<stream_name, series> streams_;
};

} // namespace troupe::http
