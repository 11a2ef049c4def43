#include "actors/raft/liveness_core.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

constexpr node_id beating_node{2};

beat beat_of(std::uint64_t node, std::uint64_t start, std::vector<incarnation> hears = {}) {
  beat made;
  made.sender = node_id{node};
  made.start = incarnation{start};
  made.is_fit = true;
  made.facts.name = "n" + std::to_string(node);
  made.hears = std::move(hears);
  return made;
}

/// Node 1, with node 2 up.
struct watching_node {
  watching_node() { hear(); }

  liveness_effects hear(bool has_route = true) {
    core.on_beat(theirs, has_route, {});
    return core.take_effects();
  }
  liveness_effects ticks(unsigned count) {
    for (unsigned i = 0; i < count; ++i)
      core.on_tick();
    return core.take_effects();
  }
  const peer_state& peer() const { return core.peers().at(beating_node).state; }

  liveness_core core{beat_of(1, 10)};
  beat theirs = beat_of(2, 20, {incarnation{10}});
};

} // namespace

TEST_CASE("liveness: a new peer is answered at once, and is up when it hears this node", "[raft]") {
  liveness_core core(beat_of(1, 10));
  core.on_beat(beat_of(2, 20), true, {});
  CHECK(core.take_effects().must_beat);
  CHECK(core.next_beat().hears == std::vector{incarnation{20}});
  core.on_beat(beat_of(2, 20, {incarnation{9}}), true, {});
  CHECK(!core.peers().at(beating_node).state.is_up);
  core.on_beat(beat_of(2, 20, {incarnation{10}}), true, {});
  const liveness_effects effects = core.take_effects();
  CHECK(core.peers().at(beating_node).state.is_up);
  CHECK(effects.has_changed);
  CHECK(!effects.must_beat);
}

TEST_CASE("liveness: six missing beats take a peer down, twelve in another cluster", "[raft]") {
  for (const unsigned patience : {6U, 12U}) {
    watching_node here;
    here.theirs.facts.cluster = patience == 6 ? "" : "east";
    here.hear();
    CHECK(!here.ticks(patience).has_changed);
    here.core.on_message(beating_node, {});
    CHECK(!here.ticks(patience).has_changed);
    CHECK(here.ticks(1).changes.at(0).status == liveness_status::silent);
    CHECK(here.core.next_beat().hears.empty());
    CHECK(here.hear().must_beat);
    CHECK(here.peer().is_up);
  }
}

TEST_CASE("liveness: a closed route takes a peer down until it beats again", "[raft]") {
  watching_node here;
  here.core.on_route(beating_node, false);
  CHECK(here.core.take_effects().changes.at(0).status == liveness_status::no_route);
  here.core.on_message(beating_node, {});
  here.core.on_route(beating_node, true);
  CHECK(!here.peer().is_up);
  here.hear();
  CHECK(here.peer().is_up);
  here.hear(false);
  CHECK(!here.peer().is_up);
}

TEST_CASE("liveness: a peer is down when it is unfit, does not hear, or has left", "[raft]") {
  watching_node unfit, deaf, left;
  unfit.theirs.is_fit = false;
  CHECK(unfit.hear().changes.at(0).status == liveness_status::unfit);
  deaf.theirs.hears.clear();
  CHECK(deaf.hear().must_beat);
  CHECK(!deaf.peer().is_up);
  left.theirs.is_leaving = true;
  CHECK(left.hear().changes.at(0).status == liveness_status::left);
  left.theirs.is_leaving = false;
  left.hear();
  left.core.on_message(beating_node, {});
  CHECK(!left.peer().is_up);
  left.theirs.start = incarnation{21};
  left.hear();
  CHECK(left.peer().is_up);
}

TEST_CASE("liveness: a peer stays silent for routing when its route closes", "[raft]") {
  watching_node here;
  CHECK(here.core.silent_peers().empty());
  here.ticks(7);
  CHECK(here.core.silent_peers() == silent_servers{{beating_node, "n2", false}});
  here.core.on_beat(beat_of(3, 30), true, {}); // it has never heard this node
  CHECK(here.core.silent_peers() == silent_servers{{beating_node, "n2", true}});
  here.hear();
  CHECK(here.core.silent_peers().empty());
  here.theirs.hears.clear();
  here.hear();
  CHECK(here.core.silent_peers().size() == 1);
  here.core.on_route(beating_node, false);
  here.core.on_route(beating_node, true);
  CHECK(here.core.silent_peers().at(0).has_lost_route);
  here.theirs.hears = {here.core.own().start};
  here.hear();
  CHECK(here.core.silent_peers().empty());
  here.core.on_route(beating_node, false); // as after a kill
  CHECK(here.core.silent_peers().empty());
}

TEST_CASE("liveness: a peer with a sick disk is down, but still reachable", "[raft]") {
  watching_node here;
  here.theirs.is_fit = false;
  here.theirs.has_sick_disk = true;
  here.theirs = read_beat(write_beat(here.theirs)).value();
  here.hear();
  CHECK(!here.peer().is_up);
  CHECK(here.peer().is_reachable());
  CHECK(here.core.silent_peers().empty());
  here.theirs.has_sick_disk = false; // now a reactor stalls
  CHECK(here.hear().has_changed);
  CHECK(!here.peer().is_reachable());
  CHECK(here.core.silent_peers().size() == 1);
}

TEST_CASE("liveness: an unfit node stands aside only for a fit peer of its domain", "[raft]") {
  watching_node here;
  node_facts own = here.core.own().facts;
  own.domain = domain_id{5};
  here.core.set_facts(own);
  here.core.set_fitness(fitness::sick_disk);
  CHECK(here.core.next_beat().has_sick_disk);
  CHECK(!here.core.stands_aside());
  here.theirs.facts.domain = own.domain;
  here.hear();
  CHECK(here.core.stands_aside());
  here.theirs.has_sick_disk = true; // it will be unfit too in a moment
  CHECK(here.hear().has_changed);
  CHECK(here.peer().is_up);
  CHECK(!here.core.stands_aside());
  here.theirs.has_sick_disk = here.theirs.is_fit = false;
  here.hear();
  CHECK(!here.core.stands_aside());
}

TEST_CASE("liveness: a listener needs no peer to hear it", "[raft]") {
  liveness_core core(beat{}, liveness_role::listener);
  core.on_beat(beat_of(2, 20), true, {});
  for (int tick = 0; tick < 6; ++tick)
    core.on_tick();
  CHECK(core.silent_peers().empty());
  core.on_tick();
  CHECK(core.silent_peers().size() == 1);
}

TEST_CASE("liveness: an incarnation and facts are changes, rooms are not", "[raft]") {
  watching_node here;
  here.theirs.facts.disk_room = 5;
  CHECK(!here.hear().has_changed);
  CHECK(here.peer().facts.disk_room == 5);
  here.theirs.facts.has_streams = true;
  CHECK(here.hear().has_changed);
  here.theirs.start = incarnation{21};
  CHECK(here.hear().has_changed);
  CHECK(here.peer().start == incarnation{21});
}

TEST_CASE("liveness: two live processes with one id are reported, a late beat is not", "[raft]") {
  watching_node here;
  const beat former = here.theirs;
  here.theirs.start = incarnation{21};
  std::size_t reports = 0;
  for (unsigned tick = 1; tick < 100; ++tick) {
    here.hear();
    for (int i = 0; i < 5; ++i)
      here.core.on_beat(former, true, {});
    reports += here.ticks(1).duplicates.size();
    CHECK(reports == (tick < 5 ? 0U : 1U));
    CHECK(here.peer().start == incarnation{21});
  }
  here.ticks(7);
  here.core.on_beat(former, true, {});
  CHECK(here.peer().start == former.start);

  watching_node twin;
  twin.theirs = beat_of(1, 11);
  CHECK(twin.hear().duplicates == std::vector<std::string>{"n1"});
  CHECK(twin.core.peers().size() == 1);
}

TEST_CASE("liveness: old beats on a slow route are no second process", "[raft]") {
  watching_node here;
  const std::int64_t sent_at = GENERATE(99, 101);
  beat former = here.theirs;
  former.clock = clock_reading{.steady = 5000 + sent_at, .leads = {-5000}};
  if (GENERATE(false, true)) former.start = incarnation{19}; // from two restarts ago
  here.theirs.start = incarnation{21};
  std::size_t reports = 0;
  for (int tick = 0; tick < 20; ++tick) {
    here.core.on_beat(here.theirs, true, std::chrono::nanoseconds(100 + tick));
    here.core.on_beat(former, true, std::chrono::nanoseconds(100 + tick));
    reports += here.ticks(1).duplicates.size();
  }
  CHECK(reports == (sent_at > 100 ? 1U : 0U));
}

TEST_CASE("liveness: a late first beat of an ended process displaces its successor briefly",
          "[raft]") {
  watching_node here;
  here.hear();
  beat ended = here.theirs;
  ended.start = incarnation{19};
  here.core.on_beat(ended, true, {});
  for (int tick = 0; tick < 4; ++tick) {
    CHECK(here.hear().duplicates.empty());
    here.ticks(1);
  }
  CHECK(here.peer().start == here.theirs.start);
}

TEST_CASE("liveness: a process with another name gets an id only when its owner is gone",
          "[raft]") {
  watching_node here;
  beat other = beat_of(2, 21);
  other.facts.name = "other";
  const bool lives = GENERATE(false, true);
  std::size_t reports = 0;
  for (int tick = 0; tick < 10; ++tick) {
    if (lives) here.hear();
    here.core.on_beat(other, true, {});
    reports += here.ticks(1).duplicates.size();
  }
  CHECK(here.peer().facts.name == (lives ? "n2" : "other"));
  CHECK(reports == (lives ? 1U : 0U));
}

TEST_CASE("liveness: the number of peers is bounded", "[raft]") {
  liveness_core core(beat_of(1, 10));
  for (std::uint64_t node = 2; node < 2 + most_peers; ++node)
    core.on_beat(beat_of(node, node), true, {});
  CHECK(!core.on_beat(beat_of(5000, 1), true, {}));
  CHECK(core.on_beat(beat_of(2, 2), true, {}));
  CHECK(read_beat(write_beat(core.next_beat())));
}

TEST_CASE("liveness: a member below the level of the domain is down", "[raft]") {
  watching_node f;
  node_facts own = f.core.own().facts;
  own.domain = domain_id{1};
  own.domain_level = f.theirs.level + 1;
  f.core.set_facts(own);
  f.hear();
  CHECK(f.peer().is_up); // this node may have to join its domain
  f.theirs.facts.domain = own.domain;
  CHECK(f.hear().changes.at(0).status == liveness_status::too_old);
}

TEST_CASE("liveness: a member that writes below the floor is down, and is named once", "[raft]") {
  watching_node f;
  node_facts own = f.core.own().facts;
  own.domain = f.theirs.facts.domain = domain_id{1};
  f.core.set_facts(own);
  f.theirs.is_fit = false;
  f.hear();
  f.theirs.is_fit = true;
  f.theirs.facts.domain_level = floor_level - 1;
  f.theirs.awaits_floor = GENERATE(false, true);
  CHECK(f.hear().changes.size() == (f.theirs.awaits_floor ? 0 : 1));
  CHECK((f.peer().is_too_old && !f.peer().is_up));
  CHECK(f.hear().changes.empty());
  f.theirs.facts.domain_level = floor_level;
  f.hear();
  CHECK((f.peer().is_up && !f.peer().is_too_old));
}

} // namespace troupe::raft
