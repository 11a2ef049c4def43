// The traffic of client connections alone, without that of links and replication. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstddef>

#include "actors/observe/snapshots.hpp"
#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

/// Holds counts since the start, or rates per second.
struct client_traffic {
  static constexpr std::array names{"in_msgs", "out_msgs", "in_bytes", "out_bytes"};
  std::array<double, names.size()> values{};

  static client_traffic of(const observe::reactor_snapshot& all) {
    const auto n = [](auto count) { return static_cast<double>(count); };
    return {{n(all.in_client_msgs), n(all.out_client_msgs), n(all.in_client_bytes),
             n(all.out_client_bytes)}};
  }

  /// Adds an object that `write` has made.
  void add(json_value other) {
    for (std::size_t i = 0; i < names.size(); ++i)
      values[i] += other[names[i]].amount();
  }

  client_traffic rates_since(const client_traffic& before,
                             std::chrono::duration<double> time) const {
    client_traffic rates;
    for (std::size_t i = 0; i < names.size(); ++i)
      rates.values[i] = std::max(values[i] - before.values[i], 0.0) / time.count();
    return rates;
  }

  void write(json_writer& w, const char* key) const {
    w.key(key);
    w.begin_object();
    for (std::size_t i = 0; i < names.size(); ++i)
      w.member(names[i], std::round(10 * values[i]) / 10);
    w.end_object();
  }
};

} // namespace troupe::http
