// What all parts of a run share: time, the sizes that the seed has drawn, the network, and the
// verdict.
#pragma once

#include <array>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "actors/mqtt/channel/member_client.hpp"
#include "test/sim/event_queue.hpp"
#include "test/sim/rare_paths.hpp"

namespace troupe::mqtt::sim {

using namespace std::chrono_literals;
using troupe::test::nanos;
using troupe::test::rare_path;

struct wire_message {
  std::string subject, reply, headers, body;

  routed_publish view() const { return {subject, reply, headers, body}; }
};

class session_world : public troupe::test::event_queue {
public:
  /// Places on the network: the servers, and then the leader of the streams.
  static constexpr size_t servers = 3, leader = servers;

  session_world(uint64_t seed, bool traces) : event_queue(seed), traces_(traces) { time = 1h; }

  bool one_in(uint64_t n) { return below(n) == 0; }
  void count(rare_path path) { ++reached[path]; }
  void trace(const std::string& line) const {
    if (traces_)
      std::printf("%10.4f %s\n", std::chrono::duration<double>(time - 1h).count(), line.c_str());
  }
  void expect(bool holds, const std::string& otherwise) {
    if (holds) return;
    trace("VIOLATION: " + otherwise);
    if (violation.empty()) violation = otherwise;
  }

  /// Keeps the order of each pair. Loses the message while that pair or one of its ends is cut off.
  void send(size_t from, size_t to, wire_message what) {
    pair& way = pairs.at(from).at(to);
    if (time < std::max({way.loses_until, cut_until.at(from), cut_until.at(to)}))
      return count(rare_path::lost_parcel);
    way.last_arrival = std::max(way.last_arrival, time + up_to(latency));
    after(way.last_arrival - time, [this, to, what = std::move(what)] { receivers.at(to)(what); });
  }

  struct pair {
    nanos last_arrival{}, loses_until{};
  };
  std::array<std::array<pair, servers + 1>, servers + 1> pairs{};
  std::array<nanos, servers + 1> cut_until{};
  std::array<std::function<void(const wire_message&)>, servers + 1> receivers;

  const int64_t max_payload = one_in(3) ? 200 + static_cast<int64_t>(below(200)) : 1 << 20;
  const nanos latency = one_in(2) ? 1ms : 20ms, disk_latency = one_in(2) ? 1ms : 40ms;
  bool is_full = false; // the stream of sessions
  troupe::test::path_counts reached;
  std::string violation; // the first one

private:
  bool traces_;
};

/// Calls a function at the earliest of the times that were asked for, unless it is destroyed first.
class alarm {
public:
  alarm(session_world& world, std::function<void()> ring) : world_(world), ring_(std::move(ring)) {}

  void at(nanos time) {
    time = std::max(time, world_.time + 20us);
    if (time >= *due_) return;
    *due_ = time;
    world_.after(time - world_.time, [this, due = std::weak_ptr(due_), time] {
      if (due.expired() || *due_ != time) return;
      *due_ = nanos::max();
      ring_();
    });
  }
  void soon() { at(world_.time + world_.up_to(300us)); }

private:
  session_world& world_;
  std::function<void()> ring_;
  std::shared_ptr<nanos> due_ = std::make_shared<nanos>(nanos::max());
};

} // namespace troupe::mqtt::sim
