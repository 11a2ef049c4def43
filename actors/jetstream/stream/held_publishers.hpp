// The publishers that a stream holds back. Thread: the stream's reactor.
#pragma once

#include <vector>

#include "actors/routing/message.hpp"

namespace troupe {
class client_hub;
} // namespace troupe

namespace troupe::jetstream {

class held_publishers {
public:
  explicit held_publishers(client_hub& hub) : hub_(hub) {}

  bool empty() const { return held_.empty(); }
  void hold(const routing::producer_ref& who);
  void release();

private:
  client_hub& hub_;
  std::vector<routing::producer_ref> held_;
};

} // namespace troupe::jetstream
