// The holds of a Troupe server that knows no names of publishers, during a rolling upgrade.
//
// Such a server names one of 256 flows that subjects map to, and all who publish to it wait.
// Pure: messages, signals and the time come in, notices go to the port.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "actors/links/pacing_port.hpp"

namespace troupe::links {

class flow_holds {
public:
  explicit flow_holds(pace_port& port) : port_(port) {}

  bool empty() const { return flows_.empty(); }
  void on_sent(const routing::producer_ref& from, std::string_view subject, nanos now);
  void hold(uint32_t flow, nanos now);
  void release(uint32_t flow);
  void renew(nanos now);
  nanos deadline() const;
  void on_deadline(nanos now);
  void release_all();

private:
  struct held_flow {
    uint64_t readers = 0;
    std::vector<routing::producer_ref> held;
    nanos until{};
  };

  void let_go(held_flow& flow);

  pace_port& port_;
  std::map<uint32_t, held_flow> flows_;
};

} // namespace troupe::links
