#include <algorithm>

#include "actors/jetstream/handover/spread_core.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

/// Each stream has a replica on each node. All nodes plan at once, by the same figures.
struct spread_bench {
  explicit spread_bench(const std::vector<int>& leads) {
    listed_stream stream;
    for (std::size_t n = 1; n <= leads.size(); ++n) {
      cores.emplace_back(stream.peers.emplace_back(raft::node_id{n}));
      up[raft::node_id{n}] = raft::incarnation{1};
    }
    for (std::size_t n = 0; n < leads.size(); ++n)
      for (int count = 0; count < leads[n]; ++count, ++stream.id)
        streams.push_back(
            {std::make_shared<listed_stream>(stream), {stream.id, true}, stream.peers[n]});
  }

  std::set<std::uint64_t> led_by(std::size_t n) const {
    std::set<std::uint64_t> ids;
    for (const stream_directory::entry& one : streams)
      if (one.sender == raft::node_id{n + 1}) ids.insert(one.stream->id);
    return ids;
  }
  std::vector<int> after(std::chrono::seconds span) {
    for (const auto end = now + span; now < end; now += 250ms) {
      std::vector<spread_core::move> all;
      for (std::size_t n = 0; n < cores.size(); ++n)
        if (cores[n].is_due(up, delay, now))
          std::ranges::copy(cores[n].plan(streams, led_by(n), now), std::back_inserter(all));
      for (const auto& [id, to] : all)
        if (to != reluctant) streams[id].sender = to;
      moves += all.size();
    }
    std::vector<int> leads(cores.size());
    for (const stream_directory::entry& one : streams)
      ++leads[value(one.sender) - 1];
    return leads;
  }

  std::vector<spread_core> cores;
  std::vector<stream_directory::entry> streams;
  std::map<raft::node_id, raft::incarnation> up;
  std::chrono::nanoseconds now{}, delay = 30s;
  raft::node_id reluctant{};
  std::size_t moves = 0;
};

} // namespace

TEST_CASE("spreading: a few leaders move at a time, once no node comes or goes") {
  spread_bench b({15, 15, 0});
  b.after(20s);
  b.up[raft::node_id{3}] = raft::incarnation{2};
  CHECK(b.after(30s) == std::vector{15, 15, 0});
  CHECK(b.after(1s) == std::vector{11, 11, 8});
  CHECK(b.after(600s) == std::vector{10, 10, 10});
  CHECK(b.moves == 10);
}

TEST_CASE("spreading: it comes to an end from any start") {
  for (int n = 0; n < 7 * 7 * 7; ++n) {
    spread_bench b({n % 7, n / 7 % 7, n / 49, 6, 0});
    b.delay = 1s;
    const auto [least, most] = std::ranges::minmax(b.after(20s));
    INFO(n);
    REQUIRE(most - least <= 1);
  }
}

TEST_CASE("spreading: it leaves out nodes that refuse, and streams that lack a node") {
  spread_bench b({12, 0, 0});
  SECTION("reluctant") {
    b.reluctant = raft::node_id{2};
    CHECK(b.after(60s) == std::vector{6, 0, 6});
  }
  SECTION("down") {
    b.up.erase(raft::node_id{2});
    CHECK(b.after(60s) == std::vector{12, 0, 0});
  }
  SECTION("switched off") {
    b.delay = 0s;
    CHECK(b.after(60s) == std::vector{12, 0, 0});
  }
}

TEST_CASE("spreading: a step-down binds the next leader only") {
  lead_origin origin(true);
  const auto is_movable = [&origin](std::uint64_t term) {
    origin.on_leader(raft::term_number{term});
    return origin.is_movable(raft::term_number{term});
  };
  CHECK(!is_movable(1));
  origin.on_step_down(raft::term_number{2});
  CHECK(is_movable(2));
  CHECK(!is_movable(4));
  CHECK(is_movable(5));
}

} // namespace troupe::jetstream
