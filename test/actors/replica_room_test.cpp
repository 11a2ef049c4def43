// A replica on a node that is at its limit.
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "actors/jetstream/manager/disk_job.hpp"
#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/jetstream/replica/room_core.hpp"
#include "storage/replica/entry_format.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe::jetstream {
namespace {

constexpr std::int64_t room_mib = 1 << 20;

struct replica_at_limit {
  /// An entry with a message of `size` bytes, or none, after which the stream has grown so much.
  bool admits(std::size_t size, std::int64_t growth, std::int64_t unapplied = 0) const {
    std::string entry;
    if (size > 0)
      storage::format::put_message(entry, {stream_seq{1}, 1, "a", {}, std::string(size, 'x')});
    storage::format::store_digest digest;
    digest.first = digest.last = stream_seq{1};
    digest.messages = 1;
    digest.bytes = static_cast<std::uint64_t>(view.own_bytes + growth);
    storage::format::put_digest(entry, digest);
    return core.admits(budget, view.own_bytes, unapplied, entry);
  }
  bool follow(room_core::nanos now) {
    core.on_turn(budget, leader, now);
    return core.follow(view);
  }
  std::optional<room_core::nanos> lead(room_core::nanos now, int full_followers) {
    std::vector<raft::peer_status> peers(2);
    for (raft::peer_status& peer : peers) {
      peer.is_voter = peer.may_lead = true;
      if (full_followers-- > 0) peer.reluctant = raft::reluctance::full_disk;
    }
    core.on_turn(budget, leader, now);
    return core.lead(peers, has_backlog);
  }

  room_core core;
  bool has_backlog = false;
  node_budget budget{.limit = 16 * room_mib, .limit_room = -2 * room_mib};
  raft::leader_progress leader{raft::term_number{1}, raft::log_index{9}, raft::log_index{9}};
  room_core::follower_view view{.own_bytes = 18 * room_mib, .leader_bytes = 30 * room_mib};
};

} // namespace

TEST_CASE_METHOD(replica_at_limit, "room: beyond its grace a follower lets no stream grow") {
  CHECK_FALSE(admits(100, 100));
  CHECK(admits(100, 0));
  CHECK(admits(0, 100));
  budget.limit_room = -1;
  CHECK(admits(100, 100));
  CHECK_FALSE(admits(100, room_mib + 100, room_mib));
  budget.limit_room = 0;
  CHECK(admits(2 * room_mib, 2 * room_mib));
}

TEST_CASE_METHOD(replica_at_limit, "room: a follower that the quorum needs overdraws") {
  SECTION("since a peer is down or full") { view.others_suffice = false; }
  SECTION("since nothing is committed") {
    leader.last = raft::log_index{10};
    follow(0s);
    follow(1999ms);
    CHECK_FALSE(admits(100, 100));
  }
  follow(2s);
  CHECK(admits(100, 100));
  CHECK_FALSE(admits(100, 63 * room_mib, 63 * room_mib));
  view.leader_bytes = 100 * room_mib; // it would not get there
  follow(3s);
  CHECK_FALSE(admits(100, 100));
}

TEST_CASE_METHOD(replica_at_limit, "room: the end of the headroom is for removals") {
  budget = {.headroom = 4 * room_mib, .volume_room = -3 * room_mib};
  view.others_suffice = false;
  view.leader_bytes = 0;
  follow(0s);
  CHECK_FALSE(admits(100, 0));
  CHECK(admits(0, -100));
}

TEST_CASE_METHOD(replica_at_limit, "room: a blocked follower copies a stream that has shrunk") {
  view.declines = true;
  CHECK_FALSE(follow(0s));
  CHECK_FALSE(follow(5s));
  view.leader_bytes = 17 * room_mib;
  view.last = leader.commit;
  CHECK_FALSE(follow(6s));
  view.last = raft::log_index{1};
  CHECK(follow(7s));
  view.copies = true;
  follow(7s);
  CHECK_FALSE(core.is_blocked());
  ++view.own_bytes; // the report was stale
  for (const auto now : {8s, 20s}) {
    follow(now);
    CHECK(core.is_blocked());
  }
  budget.limit_room = 0;
  follow(21s);
  CHECK_FALSE(core.is_blocked());
}

TEST_CASE_METHOD(replica_at_limit, "room: a needed follower with failed files keeps its vote") {
  budget = {};
  const bool is_peer_down = GENERATE(false, true);
  view = {.own_bytes = 100,
          .leader_bytes = 100,
          .has_failed = true,
          .others_suffice = !is_peer_down,
          .has_lagging_voter = !is_peer_down};
  CHECK_FALSE(follow(0s));
  CHECK_FALSE(follow(5s));
  SECTION("until the others suffice") {
    view.others_suffice = true;
    view.has_lagging_voter = false;
  }
  SECTION("until a leader reports a smaller stream") {
    view.leader_bytes = 0;
    view.has_report = false;
    CHECK_FALSE(follow(6s));
    view.has_report = true;
  }
  SECTION("until a reopening shows that its files have more than the leader") {
    view.has_failed = false;
    view.own_bytes = 500;
    CHECK_FALSE(follow(6s));
    view.has_failed = true;
    view.own_bytes = 100; // with a purge that it cannot write
    CHECK_FALSE(follow(6s));
  }
  CHECK(follow(7s));
}

TEST_CASE_METHOD(replica_at_limit, "room: a leader hands over only to a majority with room") {
  lead(0s, 0);
  CHECK_FALSE(core.hands_over());
  CHECK(core.next_due() == 500ms);
  const int full = GENERATE(0, 1, 2);
  lead(500ms, full);
  CHECK(core.hands_over() == (full == 0));
}

TEST_CASE_METHOD(replica_at_limit, "room: publishes wait a second for a successor with room") {
  budget.limit_room = budget.limit;
  lead(0s, 0);
  CHECK(core.awaits_successor());
  budget.limit_room = -1;
  lead(5s, 0);
  lead(5500ms, 0);
  CHECK(core.awaits_successor());
  CHECK(core.next_due() == 6s);
  SECTION("the handover does not begin") { lead(6s, 0); }
  SECTION("a follower gets full too") { lead(5600ms, 1); }
  SECTION("it has ceased to lead") { follow(5600ms); }
  CHECK_FALSE(core.awaits_successor());
}

TEST_CASE_METHOD(replica_at_limit, "room: a trickle of removals does not prolong that wait") {
  has_backlog = true;
  for (auto now = 0ms; now <= 1s; now += 100ms) {
    budget.limit_room = now.count() % 200 == 0 ? -1 : 1;
    lead(now, 0);
  }
  CHECK(core.hands_over());
  CHECK_FALSE(core.awaits_successor());
}

TEST_CASE_METHOD(replica_at_limit, "room: after a purge the followers have time to report") {
  lead(0s, 2);
  budget.limit_room = budget.limit;
  lead(9s, 2);
  CHECK_FALSE(core.is_quorum_full());
  lead(10s, 2);
  CHECK(core.is_quorum_full());
}

TEST_CASE_METHOD(replica_at_limit, "room: a leader resigns over entries that no majority takes") {
  leader.last = raft::log_index{10};
  CHECK_FALSE(lead(0s, 2));
  CHECK_FALSE(lead(4s, 2));
  CHECK_FALSE(lead(5s, 1));
  CHECK(lead(5s, 2));
}

TEST_CASE("room: the volume sets the segment size of file streams only") {
  config::server_options options;
  options.jetstream = true;
  options.server_name = "n1";
  options.cluster.port = 6222;
  options.store_dir = (std::filesystem::temp_directory_path() / "troupe-room-XXXXXX").string();
  REQUIRE(::mkdtemp(options.store_dir.data()) != nullptr);
  const auto node = node_storage::open(options, {});
  REQUIRE(node);
  storage::stream_meta in_memory, in_files;
  in_files.id = 1;
  CHECK(place_of(**node, in_memory, {})->store.segment_bytes == 0);
  CHECK(place_of(**node, in_files, {})->store.segment_bytes > 0);
  (*node)->close();
  std::filesystem::remove_all(options.store_dir);
}

} // namespace troupe::jetstream
