// The cores of a handover, and of direct gets on a follower.
#include <string>
#include <vector>

#include "actors/jetstream/handover/handover_core.hpp"
#include "actors/jetstream/handover/leaf_peers.hpp"
#include "actors/jetstream/handover/relay_core.hpp"
#include "actors/jetstream/replica/read_gate.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

constexpr raft::node_id old_leader{1};

relayed_message relayed(const std::string& body) { return {"s", {}, body}; }

std::string bodies_from(relay_core& relay) {
  std::string all;
  while (const auto next = relay.take_message())
    all += next->payload;
  return all;
}

raft::peer_status voter_with(std::uint64_t node, raft::reluctance reluctant) {
  return {raft::node_id{node}, true, true, 0, true, true, reluctant};
}

} // namespace

TEST_CASE("handover: the service's backlog precedes the messages that the relay still has") {
  relay_core relay;
  relay.add(relayed("c"), 0ms);
  relay.put_first({relayed("a"), relayed("b")});
  relay.begin(raft::term_number{1});
  relay.add(relayed("d"), 0ms);
  CHECK(bodies_from(relay) == "abcd");
  CHECK(relay.bytes() == 0);
}

TEST_CASE("handover: the successor takes its own messages after the last note, and each once") {
  relay_core old, next;
  old.begin(raft::term_number{1});
  next.on_note(old_leader, old.first_note(), 0ms);
  old.add(relayed("a"), 0ms);
  old.add(relayed("b"), 0ms);
  next.add(relayed("d"), 1ms);
  old.on_successor(2ms);
  old.put_back(*old.take_note());
  const relay_note note = *old.take_note();
  next.on_note(old_leader, note, 3ms);
  next.on_note(old_leader, note, 3ms);
  CHECK(bodies_from(next) == "ab");

  old.add(relayed("c"), 20ms);
  old.on_successor(30ms);
  CHECK(old.is_catching());
  old.on_successor(45ms);
  next.on_note(old_leader, *old.take_note(), 46ms);
  CHECK(bodies_from(next) == "cd");
  CHECK_FALSE((old.is_busy() || next.is_busy()));
  CHECK(old.bytes() + next.bytes() == 0);
}

TEST_CASE("handover: a publish that the successor has not waited for is refused, and once") {
  relay_core old, next;
  old.begin(raft::term_number{1});
  const relay_note first = old.first_note();
  old.add({"s", "inbox", "a"}, 0s);
  old.add(relayed("b"), 0s);
  old.add({"ack", "inbox", "c", 0, true}, 0s);
  relay_note note = *old.take_note(), again = note;
  next.on_lead({raft::log_index{2}, raft::term_number{2}}, raft::term_number{1});
  std::string taken = "bc";
  SECTION("the first note is lost") {}
  SECTION("the next one is late") {
    next.on_note(old_leader, first, 0s);
    next.on_time(2s);
  }
  SECTION("it comes in time") {
    next.on_note(old_leader, first, 1s);
    next.on_time(2s);
    taken = "abc";
  }
  next.on_serving();
  CHECK(next.take_overtaken(note).size() == 3 - taken.size());
  next.on_note(old_leader, note, 2s);
  CHECK(bodies_from(next) == taken);
  CHECK(next.take_overtaken(again).empty());
}

TEST_CASE("handover: a lost route or gateway is no leaf connection") {
  constexpr raft::node_id peer{2};
  leaf_peers beyond;
  beyond.on_peer(peer, {});
  CHECK_FALSE(beyond.contains(peer));
  beyond.on_peer(peer, {.has_outpost = true});
  CHECK(beyond.contains(peer));
  beyond.on_peer(peer, {.has_outpost = true, .is_linked = true});
  beyond.on_peer(peer, {.has_outpost = true});
  CHECK_FALSE(beyond.contains(peer));
}

TEST_CASE("handover: neither side waits for ever") {
  relay_core old, next;
  old.begin(raft::term_number{1});
  next.on_note(old_leader, old.first_note(), 0ms);
  next.add(relayed("a"), 0ms);
  for (auto now = 0ms; now <= 2s; now += 10ms) {
    old.add(relayed("x"), now);
    old.on_successor(now);
    next.on_time(now);
    REQUIRE(old.is_catching() == (now < 500ms));
    REQUIRE(bodies_from(next) == (now < 2s ? "" : "a"));
  }
}

TEST_CASE("handover: open atomic batches go to the replica that serves next") {
  constexpr stream_seq last{7};
  staged_batches open;
  open["a"].messages = open["b"].messages = {{"s", "", std::string(5 << 20, 'x')}};
  open["c"].messages = {{"s", "h", "body"}};
  relay_core old, next;
  old.begin(raft::term_number{1});
  old.on_lead({raft::log_index{1}, raft::term_number{1}}, {});
  old.keep_batches(open, last, raft::log_index{9});
  next.on_lead({raft::log_index{10}, raft::term_number{2}}, raft::term_number{1});
  relay_note first = old.first_note();
  next.on_note(old_leader, first, 0s);
  SECTION("the successor gets those that fit, once") {
    const staged_batches got = next.take_batches(last);
    CHECK(got.size() == 2);
    CHECK(got.at("c").bytes == 6);
    next.on_note(old_leader, first, 0s);
    CHECK(next.take_batches(last).empty());
  }
  SECTION("after a handover in vain only the old leader has them") {
    CHECK(old.take_batches(last).size() == 3);
    CHECK(next.take_batches(last + 2).empty());
  }
  SECTION("an entry without a message revokes them") {
    next.on_lead({raft::log_index{11}, raft::term_number{3}}, raft::term_number{1});
    CHECK(next.take_batches(last).empty());
  }
  SECTION("a leader in between revokes them") {
    next.on_lead({raft::log_index{10}, raft::term_number{3}}, raft::term_number{2});
    CHECK(next.take_batches(last).empty());
  }
  SECTION("a subject must not break a protocol line") {
    CHECK(decode_note(encode_note(first, built_release.level)).has_value());
    first.atomic->open.back().messages.back().subject = "a b";
    CHECK_FALSE(decode_note(encode_note(first, built_release.level)).has_value());
  }
}

TEST_CASE("handover: a note is refused if a message would break a protocol line") {
  const auto is_taken = [](const relayed_message& m) {
    return decode_note(encode_note(relay_note{{}, 1, false, {m}}, first_level)).has_value();
  };
  CHECK(is_taken({"s", "", "x", 1}));
  CHECK_FALSE(is_taken({"s", "", "x", 2}));
  CHECK_FALSE(is_taken({"s\r\n", "", "x"}));
  CHECK_FALSE(is_taken({"s", "a b", "x"}));
  CHECK_FALSE(is_taken({"", "", "x"}));
}

TEST_CASE("handover: a disk is slow if it trails the commits again and again") {
  const auto is_slow_after = [](const std::vector<std::chrono::milliseconds>& delays) {
    disk_pace pace;
    std::chrono::nanoseconds now{};
    raft::log_index index{};
    for (const auto delay : delays) {
      index = index + 1;
      pace.on_turn(index, delay > 0ms ? index - 1 : index, now += 1s);
      pace.on_turn(index, index, now += delay);
    }
    CHECK_FALSE(pace.is_slow(now + 61s));
    return pace.is_slow(now);
  };
  CHECK(is_slow_after({2s}));
  CHECK(is_slow_after(std::vector(10, 200ms)));
  CHECK_FALSE(is_slow_after(std::vector(100, 50ms)));
  CHECK_FALSE(is_slow_after({1500ms, 0ms, 1500ms, 10ms, 1500ms}));
}

TEST_CASE("handover: a disk that was full is not slow afterwards") {
  disk_pace pace;
  pace.on_turn(raft::log_index{2}, raft::log_index{1}, 1s);
  pace.on_full_turn();
  pace.on_turn(raft::log_index{9}, raft::log_index{1}, 9s);
  CHECK_FALSE(pace.is_slow(9s));
  pace.on_turn(raft::log_index{9}, raft::log_index{1}, 11s);
  CHECK(pace.is_slow(11s));
}

TEST_CASE("handover: the lead goes to a fitter voter only") {
  using enum raft::reluctance;
  std::vector peers{voter_with(2, full_disk), voter_with(3, slow_disk)};
  CHECK(fittest_peer(peers, hole, 0) == raft::node_id{3});
  CHECK_FALSE(fittest_peer(peers, slow_disk, 0));
  peers[1].is_following = false;
  CHECK(fittest_peer(peers, hole, 0) == raft::node_id{2});
  CHECK_FALSE(lacks_room_for_quorum(peers));
  peers[1].reluctant = full_disk;
  CHECK(lacks_room_for_quorum(peers));
}

TEST_CASE("handover: a stalled leader yields to a transfer only if the quorum needs it") {
  using enum raft::reluctance;
  const raft::peer_status following = voter_with(2, none), absent{raft::node_id{3}, true},
                          learner{raft::node_id{4}, false};
  raft::membership committed{{old_leader}, {}};
  const auto goes_on = [&committed](const std::vector<raft::peer_status>& peers) {
    return has_following_quorum(peers, committed);
  };
  CHECK(goes_on({learner}));                    // a scaling from one replica
  CHECK(goes_on({following, learner}));         // its first promotion is not committed
  CHECK(goes_on({following, absent, learner})); // a lost server is replaced
  CHECK_FALSE(goes_on({absent, learner}));
  CHECK_FALSE(goes_on({voter_with(2, full_disk), absent}));
  committed.voters.push_back(learner.node); // its demotion is not committed
  CHECK_FALSE(goes_on({learner}));
  CHECK(goes_on({following, learner}));
}

TEST_CASE("handover: a reluctant leader serves between its attempts") {
  using enum raft::reluctance;
  const std::vector peers{voter_with(2, none), voter_with(3, slow_disk)};
  handover_core core(0);
  CHECK_FALSE(core.choose({peers, none}, 0s));
  CHECK(core.choose({peers, full_disk}, 1s));
  CHECK(core.end() == raft::node_id{2});
  CHECK_FALSE(core.choose({peers, full_disk}, 3999ms));
  SECTION("then it tries again") { CHECK(core.choose({peers, full_disk}, 4s)); }
  SECTION("a stop does not wait") {
    core.choose({.peers = peers, .own = leaving, .is_finishing = true}, 3999ms);
    CHECK(core.successor() == raft::node_id{2});
  }
}

TEST_CASE("handover: a move waits for a wanted peer that is current, and briefly for a pause") {
  using enum raft::reluctance;
  std::vector peers{voter_with(2, none), voter_with(3, slow_disk)};
  const std::vector wanted{raft::node_id{3}};
  handover_core core(0);
  for (const bool is_current : {false, true}) {
    peers[1].is_current = is_current;
    core.request_among(peers, wanted, 0s);
    CHECK(core.successor().has_value() == is_current);
  }
  CHECK_FALSE(core.begin_drain(true, 1s));
  CHECK_FALSE(core.begin_drain(true, 1299ms));
  CHECK(core.begin_drain(true, 1300ms));
  CHECK(core.drained_by() == 3800ms);
  CHECK(core.end() == wanted[0]);
}

TEST_CASE("read gate: a follower first applies what its leader had committed") {
  read_gate gate;
  const raft::log_index behind{4}, committed{5};
  REQUIRE(gate.advance({2, old_leader, behind}, 0ms)->number == 2);
  CHECK_FALSE(gate.advance({3, old_leader, behind}, 1ms));
  SECTION("later gets take another round") {
    gate.on_note({2, {}, committed});
    gate.advance({3, old_leader, behind}, 2ms);
    CHECK(gate.readable() == 0);
    CHECK(gate.advance({3, old_leader, committed}, 3ms)->number == 3);
    CHECK(gate.readable() == 2);
  }
  SECTION("far behind, it leaves them to others") {
    gate.on_note({2, {}, committed});
    gate.advance({3, old_leader, behind}, gate.next_due());
    CHECK(gate.readable() == 0);
    CHECK((gate.is_withdrawn(1s) && !gate.is_withdrawn(3s)));
  }
  SECTION("a silent leader delays them only") {
    gate.advance({3, old_leader, behind}, gate.next_due());
    CHECK(gate.readable() == 2);
  }
  SECTION("without a leader it waits for an election once") {
    gate.advance({3, {}, behind}, 2ms);
    CHECK(gate.readable() == 0);
    gate.advance({4, {}, behind}, gate.next_due());
    CHECK(gate.readable() == 4);
  }
}
