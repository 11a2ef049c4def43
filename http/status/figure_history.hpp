// The last hour of a node's figures, and of the backlogs of its consumers.
//
// Pure. It keeps at most 400 samples of each, and follows 500 consumers: about 5 MB.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "http/status/client_traffic.hpp"

namespace troupe::http {

struct node_sample {
  observe::wall_time at{};
  std::uint64_t in_msgs = 0, out_msgs = 0, in_bytes = 0, out_bytes = 0; // since the start
  std::uint64_t connections = 0, subscriptions = 0, memory = 0, stored = 0;
  double cpu_percent = 0;
  client_traffic clients{};
};

struct backlog_sample {
  observe::wall_time at{};
  std::uint64_t undelivered = 0, unacked = 0;
};

class figure_history {
public:
  static constexpr std::chrono::hours kept{1};
  static constexpr std::chrono::seconds least_distance{9};
  static constexpr std::size_t most_consumers = 500;
  using consumer_name = std::array<std::string, 3>; // account, stream, consumer

  bool is_due(observe::wall_time now) const;
  /// `streams` has at least the consumers with a backlog; nullptr: nothing is known of them.
  void add(const node_sample& sample, const observe::jetstream_snapshot* streams);

  const std::deque<node_sample>& node() const { return node_; }
  client_traffic latest_client_rates() const;
  std::deque<backlog_sample> backlog_of(const consumer_name& consumer) const;

private:
  struct series {
    std::deque<backlog_sample> samples;
    std::uint64_t latest = 0; // its backlog
  };

  void add_backlogs(const observe::jetstream_snapshot& streams, observe::wall_time now);

  std::deque<node_sample> node_;
  std::map<consumer_name, series> consumers_;
};

/// Also those of the future, after the clock was set back.
template <class Sample>
void keep_last_hour(std::deque<Sample>& samples, observe::wall_time now) {
  std::erase_if(samples, [now](const Sample& one) {
    return one.at >= now || now - one.at > figure_history::kept;
  });
}

} // namespace troupe::http
