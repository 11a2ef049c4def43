#include "protocol/raft/names.hpp"

#include <set>
#include <string>

#include "test/catch.hpp"

using namespace troupe::raft;

TEST_CASE("raft names: a node id is the peer id of nats-server") {
  CHECK(to_text(node_id_of("n0")) == "6DVFpukC");
  CHECK(to_text(node_id{0x2e20410d0a2a3e00}) == "00A00000");
}

TEST_CASE("raft names: streams spread over the lanes") {
  std::set<lane_number> lanes;
  for (int n = 0; n < 2000; ++n)
    lanes.insert(lane_of("$G", "S" + std::to_string(n)));
  CHECK(lanes.size() > 240);
}
