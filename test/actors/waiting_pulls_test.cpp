#include "actors/jetstream/replica/waiting_pulls.hpp"

#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe::jetstream {
namespace {

struct told_pulls {
  using nanos = std::chrono::nanoseconds;

  told_pulls() {
    leader.take_over({}, raft::term_number{2}, 0s);
    request.batch = 10;
    request.expires = 30s;
    request.idle_heartbeat = 5s;
  }
  /// False: it has cost no note.
  bool pull(std::string_view reply, bool has_ended = false) {
    leader.on_pull({reply, "C", mark, has_ended ? nullptr : &request}, 0s);
    const auto note = leader.take_changes(0s);
    if (note) follower.on_note(*note, true, 0s);
    return note.has_value();
  }
  void list(bool is_last = false) {
    follower.on_note(leader.take_list({{"C", "a", mark, {request}}}, is_last, 0s), true, 0s);
  }
  waiting_pulls::inbox_map taken(nanos now = 1s, std::uint64_t previous_term = 2) const {
    return waiting_pulls(follower).take_over(raft::term_number{previous_term}, raft::term_number{9},
                                             now);
  }

  waiting_pulls leader, follower;
  pull_request request;
  delivery_mark mark{7, 0, 0};
};

} // namespace

TEST_CASE("waiting pulls: the next leader gets them with the rest of their time") {
  told_pulls f;
  f.pull("a");
  f.pull("a");
  const pull_inbox inbox = f.taken().at("a");
  REQUIRE(inbox.pulls.size() == 2);
  CHECK(inbox.pulls[0].left.expires == 29s);
  CHECK(inbox.mark == f.mark);
  CHECK(f.taken(30s).at("a").pulls.empty());
  CHECK(f.taken(1s, 3).at("a").pulls.empty());
  f.pull("a", true);
  CHECK(f.taken().at("a").pulls.empty());
}

TEST_CASE("waiting pulls: a busy subject costs no notes, and is certain after a quiet interval") {
  told_pulls f;
  f.pull("a");
  f.mark.deliveries = 3;
  f.request.batch = 3;
  f.pull("a");
  CHECK_FALSE(f.pull("a"));
  f.list();
  CHECK(f.taken().at("a").pulls.empty());
  CHECK(f.taken().at("a").batch == 10);
  CHECK_FALSE(f.leader.wants_list(0s, 1s)); // the deliveries wait for their commit
  CHECK(f.leader.wants_list(2s, 2s));
  f.list();
  CHECK(f.taken().at("a").pulls.size() == 1);
}

TEST_CASE("waiting pulls: a finished one outlives one list, but not the last") {
  told_pulls f;
  f.pull("b");
  f.list();
  CHECK(f.taken().at("b").pulls.empty());
  f.list();
  CHECK_FALSE(f.taken().contains("b"));
  f.pull("b");
  ++f.mark.deliveries;
  f.list(true);
  CHECK_FALSE(f.taken().contains("b"));
  CHECK(f.taken(1min).at("a").pulls.size() == 1);
  f.leader.take_list({}, true, 0s);
  CHECK(f.leader.next_due() == told_pulls::nanos::max());
}

TEST_CASE("waiting pulls: a late list of an earlier leader only adds subjects") {
  told_pulls f;
  f.pull("a");
  const pull_inbox old{"C", f.mark, {{f.request}, {f.request}}};
  f.follower.on_note({true, {"a", "b"}, raft::term_number{1}, {old, old}}, false, 0s);
  CHECK(f.taken().at("a").pulls.size() == 1);
  CHECK(f.taken().at("b").pulls.empty());
}

TEST_CASE("waiting pulls: a client that was away at the takeover is told later, unless it pulls") {
  told_pulls f;
  f.leader.take_list({}, false, 0s);
  f.leader.on_absent("a", {}, 5s);
  f.leader.on_absent("b", {}, 5s);
  CHECK(f.leader.next_due() == 6s);
  CHECK(f.leader.take_absent(5999ms).empty());
  f.pull("a");
  const auto absent = f.leader.take_absent(6s);
  CHECK((absent.size() == 1 && absent.contains("b")));
}

TEST_CASE("waiting pulls: a leader without a list learns them from another replica") {
  told_pulls f;
  f.pull("a");
  f.pull("b");
  const raft::term_number next{3};
  CHECK(f.follower.note_for_leader(raft::term_number{2}) == nullptr);
  waiting_pulls started;
  CHECK(started.take_over(raft::term_number{2}, next, 5s).empty());
  started.on_pull({"b", "C", f.mark, &f.request}, 5s);
  SECTION("ahead of the new leader's first list") {}
  SECTION("behind it") { f.follower.on_note(started.take_list({}, false, 5s), true, 5s); }
  REQUIRE(f.follower.note_for_leader(next) != nullptr);
  f.follower.on_note_sent(false);
  REQUIRE(f.follower.note_for_leader(next) != nullptr);
  started.on_note(*f.follower.note_for_leader(next), false, 5s);
  f.follower.on_note_sent(true);
  CHECK(f.follower.note_for_leader(next) == nullptr);

  const waiting_pulls::inbox_map handed_in = started.take_handed_in();
  REQUIRE(handed_in.size() == 1);
  CHECK(handed_in.at("a").pulls.empty());
  CHECK(handed_in.at("a").batch == 10);
  CHECK(started.settle("a"));
  CHECK_FALSE(started.settle("a"));
  CHECK_FALSE(started.settle("b"));
}

TEST_CASE("waiting pulls: those that are handed in leave an elected replica's own list alone") {
  told_pulls f;
  f.pull("a");
  REQUIRE(f.leader.note_for_leader(raft::term_number{9}) != nullptr);
  f.follower.on_note(*f.leader.note_for_leader(raft::term_number{9}), false, 0s);
  CHECK(f.taken().at("a").pulls.size() == 1);
}

TEST_CASE("waiting pulls: a repeated pull is lost only if the leader knows that it lacks it") {
  told_pulls f;
  f.pull("served");
  f.leader.take_list({}, false, 1s);
  f.leader.take_list({}, false, 2s);
  CHECK_FALSE(f.leader.may_be_lost("served", 2s, 2s));
  CHECK(f.leader.may_be_lost("other", 2s, 2s));
  CHECK_FALSE(f.leader.may_be_lost("other", 2s, 61s));
  for (int i = 0; i < 5000; ++i)
    f.leader.on_pull({std::to_string(i), "C"}, 3s);
  CHECK(f.leader.may_be_lost("other", 2s, 4s));
  CHECK_FALSE(f.leader.may_be_lost("other", 1s, 4s));

  f.list(true);
  f.follower.take_over(raft::term_number{2}, raft::term_number{3}, 5s);
  CHECK(f.follower.follows_handover());
  CHECK_FALSE(f.follower.may_be_lost("other", 1s, 5s));
}

TEST_CASE("waiting pulls: a repeated pull is ended unless its original follows at once") {
  told_pulls f;
  f.leader.take_list({}, false, 0s);
  f.leader.on_lost("lost", "C", f.request, 0s);
  f.leader.on_lost("parked", "C", f.request, 50ms);
  CHECK(f.leader.next_due() == 150ms);
  CHECK(f.leader.take_lost(149ms).empty());
  f.pull("parked");
  const waiting_pulls::inbox_map lost = f.leader.take_lost(150ms);
  REQUIRE(lost.size() == 1);
  CHECK(lost.at("lost").batch == 10);
}

TEST_CASE("waiting pulls: a client with heartbeats gets its counts back") {
  const auto timeout = [](int batch, int bytes) {
    return status_headers(pull_statuses::request_timeout, batch, bytes);
  };
  CHECK(statuses_to_end({}, false)
        == std::vector{status_headers(pull_statuses::leadership_change)});
  CHECK(statuses_to_end({"C", {}, {}, 5, 8}, false) == std::vector{timeout(5, 8)});
  CHECK(statuses_to_end({"C", {}, {}, 5, 8}, true) == std::vector{timeout(2, 4), timeout(3, 4)});
}

TEST_CASE("waiting pulls: neither clients nor a leader make the list grow without bound") {
  told_pulls f;
  pulls_note flood{false, {"", "a b", std::string(257, 'x')}};
  f.follower.on_note(flood, true, 0s);
  CHECK(f.taken().empty());
  for (int i = 0; i < 66'000; ++i)
    flood.replies.push_back(std::to_string(i));
  f.follower.on_note(flood, true, 0s);
  CHECK(f.taken().size() == 65'536);
  f.list();
  for (int i = 0; i < 513; ++i)
    f.pull("many");
  CHECK(f.taken().at("many").pulls.empty());
  CHECK_FALSE(f.leader.wants_list(0s, 0s));
  for (int i = 0; i < 4096; ++i)
    f.pull(std::to_string(i));
  CHECK(f.leader.wants_list(0s, 0s));
}

} // namespace troupe::jetstream
