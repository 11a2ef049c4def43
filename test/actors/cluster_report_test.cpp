#include <set>

#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/report/election_grace.hpp"
#include "actors/jetstream/report/figure_outbox.hpp"
#include "actors/jetstream/report/leader_watch.hpp"
#include "actors/jetstream/report/transit_grace.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

constexpr raft::node_id reporting_node{1}, near_peer{2}, far_peer{3};

listed_stream listed(std::uint64_t id, const char* name, const std::vector<raft::node_id>& peers,
                     const char* origin = "", const char* cluster = "west") {
  return {id, "A", name, origin, cluster, storage_type::file, std::ssize(peers), peers};
}

stream_figures served_bytes(std::uint64_t id, std::uint64_t bytes) {
  return {id, true, 1, bytes, 0};
}

} // namespace

TEST_CASE("cluster report: an election is no lost quorum, and a lost one repeats", "[jetstream]") {
  using event = leader_watch::event;
  constexpr raft::term_number first{1}, second{2};
  leader_watch watch;
  CHECK(watch.step(false, {}, 0s) == event::none);
  CHECK(watch.step(false, {}, 9s) == event::none);
  CHECK(watch.step(true, first, 9s) == event::new_leader);
  CHECK(watch.step(false, first, 10s) == event::none);
  CHECK(watch.step(true, first, 12s) == event::none);
  CHECK(watch.step(false, first, 20s) == event::none);
  CHECK(watch.next_due() == 23s);
  CHECK(watch.step(false, first, 23s) == event::quorum_lost);
  CHECK(watch.step(false, first, 42s) == event::none);
  CHECK(watch.step(false, first, 43s) == event::quorum_still_lost);
  CHECK(watch.step(true, second, 44s) == event::new_leader);
  CHECK(watch.leaders() == 2);
}

TEST_CASE("cluster report: a stream elsewhere counts once, while it is listed", "[jetstream]") {
  stream_directory all(reporting_node);
  const auto sums = [&] { return all.elsewhere("A", storage_type::file); };
  all.on_figures(near_peer, served_bytes(7, 100));
  CHECK(sums().empty());
  all.put(listed(7, "S", {near_peer, far_peer}));
  CHECK(sums() == bytes_by_tier{{2, 100}});
  all.on_figures(far_peer, served_bytes(7, 60));
  all.on_figures(near_peer, {7, false, 1, 100, 0});
  CHECK(sums() == bytes_by_tier{{2, 60}});
  CHECK(all.entries().at(0).figures.is_served);
  CHECK(all.elsewhere("A", storage_type::memory).empty());
  CHECK(all.elsewhere("B", storage_type::file).empty());
  all.put(listed(7, "S", {reporting_node, near_peer, far_peer}));
  CHECK(sums().empty());
  all.put(listed(7, "S", {far_peer}));
  CHECK(sums() == bytes_by_tier{{1, 60}});
  all.put(listed(8, "S", {far_peer}));
  all.on_figures(far_peer, served_bytes(7, 60));
  CHECK(sums().empty());
}

TEST_CASE("cluster report: a node holds the bytes of each of its replicas", "[jetstream]") {
  stream_directory all(reporting_node);
  all.put(listed(7, "S", {reporting_node, near_peer}));
  all.put(listed(8, "T", {near_peer}));
  all.on_figures(near_peer, served_bytes(7, 100));
  all.on_figures(near_peer, served_bytes(8, 30));
  all.on_figures(near_peer, served_bytes(7, 60));
  CHECK(all.bytes_on(near_peer, storage_type::file) == 90);
  CHECK(all.bytes_on(near_peer, storage_type::memory) == 0);
  all.put(listed(8, "T", {far_peer}));
  all.erase({"A", "S"});
  CHECK(all.bytes_on(near_peer, storage_type::file) == 0);
  CHECK(all.bytes_on(far_peer, storage_type::file) == 30);
}

TEST_CASE("cluster report: figures of unknown streams are bounded", "[jetstream]") {
  stream_directory all(reporting_node);
  for (std::uint64_t id = 0; id <= stream_directory::most_unlisted; ++id)
    all.on_figures(near_peer, served_bytes(id, 1));
  all.put(listed(0, "S", {near_peer}));
  CHECK(all.elsewhere("A", storage_type::file).empty());
}

TEST_CASE("cluster report: a plain limit counts replicas, a tier its streams", "[jetstream]") {
  const bytes_by_tier here{{1, 30}, {3, 100}}, elsewhere{{1, 60}, {3, 1000}};
  CHECK(bytes_of_others(1, false, here, elsewhere) == 300 + 60 + 3000);
  CHECK(bytes_of_others(3, false, here, elsewhere) == (30 + 60 + 3000) / 3);
  CHECK(bytes_of_others(1, true, here, elsewhere) == 60);
  CHECK(bytes_of_others(3, true, here, elsewhere) == 1000);
  CHECK(bytes_of_others(1, false, {}, {{4, UINT64_MAX}, {5, UINT64_MAX}}) > 0);
}

TEST_CASE("cluster report: alternates of the nearest cluster come first", "[jetstream]") {
  stream_directory all(reporting_node);
  all.put(listed(1, "S", {near_peer}));
  all.put(listed(2, "FAR", {far_peer}, "S", "east"));
  all.put(listed(3, "NEAR", {near_peer}, "S"));
  all.put(listed(4, "OTHER", {near_peer}, "T"));
  std::string names;
  for (const stream_alternate& one : all.alternates("A", "S", ""))
    names += one.name + "@" + one.cluster + " ";
  CHECK(names == "S@west NEAR@west FAR@east ");
  CHECK(all.alternates("A", "S", "", "east").front().name == "FAR");
  all.erase({"A", "FAR"});
  all.put(listed(3, "NEAR", {near_peer}));
  CHECK(all.alternates("A", "S", "").empty());
}

TEST_CASE("cluster report: a short election is healthy, but not after a restart", "[jetstream]") {
  using enum election_grace::state;
  CHECK_FALSE(election_grace(false).step(electing, 0s));
  election_grace grace(true);
  CHECK(grace.step(electing, 10s));
  CHECK(grace.step(electing, 12s));
  CHECK(grace.next_due() == 13s);
  CHECK_FALSE(grace.step(electing, 13s));
  CHECK_FALSE(grace.step(electing, 14s));
  CHECK(grace.step(current, 15s));
  CHECK(grace.step(electing, 20s));
  CHECK_FALSE(grace.step(faulty, 20s));
  CHECK_FALSE(grace.step(electing, 20s));
}

TEST_CASE("cluster report: only an added or removed replica is in transit", "[jetstream]") {
  const transit_grace::standing learner{false, false, true}, lagging{false, true, true};
  const transit_grace::standing current{true, true, true}, settled{false, true, false};
  CHECK_FALSE(transit_grace(false).step(learner, 0s));
  transit_grace added(true);
  CHECK(added.step(lagging, 0s)); // without a log it takes all peers for voters
  CHECK(added.step(learner, 1h));
  CHECK_FALSE(added.step(current, 1h));
  CHECK_FALSE(added.step(lagging, 1h));
  CHECK(added.step(learner, 1h));
  transit_grace stuck(true);
  CHECK(stuck.step(settled, 10s));
  CHECK(stuck.next_due() == 13s);
  CHECK_FALSE(stuck.step(settled, 13s));
  CHECK(stuck.next_due() == transit_grace::time::max());
}

TEST_CASE("cluster report: messages of figures are bounded, and leave none out", "[jetstream]") {
  constexpr std::uint64_t streams = 2 * figure_outbox::most_per_message;
  figure_outbox out;
  out.set_peers({{near_peer, raft::incarnation{1}}});
  std::set<std::uint64_t> heard;
  const auto take = [&] {
    const std::vector<stream_figures> taken = out.take(near_peer);
    for (const stream_figures& one : taken)
      heard.insert(one.id);
    return taken.size();
  };
  for (std::uint64_t tick = 0; tick < 2; ++tick) {
    for (std::uint64_t id = 1; id <= streams; ++id)
      out.put(served_bytes(id, tick));
    CHECK(take() == figure_outbox::most_per_message);
  }
  CHECK(heard.size() == streams);
  take();
  CHECK(take() == 0);
  heard.clear();
  for (std::uint64_t n = 0; n < streams / figure_outbox::repeated_at_once; ++n) {
    out.repeat_some();
    take();
  }
  CHECK(heard.size() == streams);
  out.put({1, false, 0, 0, 0});
  out.set_peers({{near_peer, raft::incarnation{2}}});
  CHECK(take() == figure_outbox::most_per_message);
  CHECK(take() == figure_outbox::most_per_message - 1);
}

TEST_CASE("cluster report: repairs are shown for a day, and counted for good", "[jetstream]") {
  cluster_board board(reporting_node, nullptr);
  const cluster_tools tools;
  for (std::size_t n = 0; n < cluster_board::most_incidents_shown; ++n)
    board.on_repaired({"A", std::to_string(n), 0, 0h});
  board.on_repaired({"A", "S", 2, 0h});
  board.on_repaired({"A", "S", 3, 1h});
  CHECK(board.snapshot(tools, false)->repairs.size() == cluster_board::most_incidents_shown);
  board.forget_old_incidents(24h);
  CHECK(board.snapshot(tools, false)->repairs.at(0).messages == 5);
  board.forget_old_incidents(25h);
  CHECK(board.snapshot(tools, false)->repairs.empty());
  CHECK(board.snapshot(tools, false)->counters.repaired_messages == 5);
}

} // namespace troupe::jetstream
