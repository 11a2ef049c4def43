// Passes a `liveness_core`'s list of silent peers on to routing whenever it changes.
//
// Thread: reactor 0.
#pragma once

#include <memory>
#include <utility>

#include "actors/raft/raft_network.hpp"

namespace troupe::raft {

class silence_report {
public:
  void update(silent_servers now, const network_setup& setup) {
    if (now == told_) return;
    told_ = std::move(now);
    if (setup.on_silent) setup.on_silent(std::make_shared<const silent_servers>(told_));
  }

private:
  silent_servers told_;
};

} // namespace troupe::raft
