// Which peer a replica with a hole asks, when it gives a message up, and which segment it checks.
#include "actors/jetstream/repair/patch_search.hpp"
#include "actors/jetstream/repair/scrubber.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"
#include "test/storage/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

constexpr raft::node_id near_peer{2}, far_peer{3};

patch_peers both_peers() {
  return {raft::term_number{1}, true, {near_peer, far_peer}, {near_peer, far_peer}};
}

patch_note patch_of(std::uint64_t from, std::uint64_t next, bool is_lacking,
                    bool is_whole = false) {
  return {7, stream_seq{from}, stream_seq{next}, {}, {}, is_lacking, is_whole, {}};
}

} // namespace

TEST_CASE("repair: a silent peer is left for the next one, and its late answer counts once") {
  message_fetch fetch(7, {{stream_seq{5}, 4}});
  CHECK(fetch.take_request(both_peers(), 0ms)->first == near_peer);
  CHECK_FALSE(fetch.take_request(both_peers(), 100ms));
  CHECK(fetch.take_request(both_peers(), fetch.next_due())->first == far_peer);
  patch_note note = patch_of(5, 7, false);
  storage::format::put_message(note.bytes, {stream_seq{6}, 1, "a", {}, "x"});
  CHECK(fetch.on_note(near_peer, note));
  CHECK_FALSE(fetch.on_note(far_peer, note));
  CHECK_FALSE(fetch.on_note(far_peer, patch_of(7, 10, false)));
  CHECK(fetch.messages == 1);
  CHECK(fetch.take_request(both_peers(), 300ms)->second.from == stream_seq{7});
}

TEST_CASE("repair: a sequence is lost only if all voters lack it, under one leader") {
  message_fetch fetch(7, {{stream_seq{5}, 4}});
  patch_peers peers = both_peers();
  fetch.take_request(peers, 0s);
  REQUIRE(fetch.on_note(near_peer, patch_of(5, 9, true)));
  SECTION("one is down") {
    peers.up = {near_peer};
    CHECK_FALSE(fetch.take_request(peers, 1h));
    CHECK(fetch.lost.empty());
  }
  SECTION("all have answered") {
    REQUIRE(fetch.on_note(far_peer, patch_of(5, 6, true)));
    peers.has_leader = GENERATE(true, false);
    peers.term = raft::term_number{GENERATE(1U, 2U)};
    fetch.take_request(peers, 1s);
    const bool is_lost = peers.has_leader && peers.term == both_peers().term;
    CHECK(fetch.lost.size() == (is_lost ? 1 : 0));
    CHECK(fetch.next() == stream_seq{is_lost ? 6U : 5U});
  }
}

TEST_CASE("repair: the removals come from one whole peer, or else from all voters") {
  removal_sweep sweep({7, stream_seq{1}, stream_seq{9}});
  const bool was_whole = GENERATE(true, false);
  REQUIRE(sweep.take_request(both_peers(), 0s)->first == near_peer);
  REQUIRE(sweep.on_note(near_peer, patch_of(1, 4, false, was_whole)));
  CHECK_FALSE(sweep.is_done(both_peers()));
  REQUIRE(sweep.on_note(near_peer, patch_of(4, 9, false, true)));
  REQUIRE(sweep.is_done(both_peers()) == was_whole);
  if (was_whole) return;
  REQUIRE(sweep.take_request(both_peers(), 0s)->first == far_peer);
  REQUIRE(sweep.on_note(far_peer, patch_of(1, 9, false)));
  CHECK(sweep.is_done(both_peers()));
}

TEST_CASE("repair: a checkpoint is read with and without its digest") {
  replica_checkpoint state{{}, raft::log_index{4}};
  CHECK(decode_checkpoint(encode_checkpoint(state, first_level)).compares_after
        == state.compares_after);
  CHECK_FALSE(decode_checkpoint(encode_checkpoint(state, first_level)).digest);
  state.digest = {stream_seq{2}, stream_seq{9}, 5, 300, -1};
  CHECK(decode_checkpoint(encode_checkpoint(state, first_level)).digest == state.digest);
}

TEST_CASE("scrubber: a round does not end before each segment has a verdict") {
  storage::memory_file_system disk;
  storage::test::test_replica own(disk, 1024);
  REQUIRE(own.open());
  while (own.store->segments().size() < 3) {
    own.store->append("s", {}, std::string(600, 'x'), 1);
    REQUIRE(own.write());
  }
  scrubber rounds(0s, 0, 0s);
  rounds.begin_round(*own.store);
  std::vector<std::uint64_t> checked;
  for (auto now = 0s; rounds.is_in_round(); ++now) {
    const auto check = rounds.take(*own.store, now);
    REQUIRE(check);
    checked.push_back(check->number());
    if (checked.size() % 2 == 0) check->run();
    rounds.on_checked(check->has_verdict(), now);
  }
  CHECK(checked == std::vector<std::uint64_t>{1, 1, 2, 2, 3, 3});
}
