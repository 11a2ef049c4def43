// Members on one reactor that the test turns, with a port that hands messages over and real logs.
#include <array>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "actors/raft/group_member.hpp"
#include "storage/files/posix_file_system.hpp"
#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"
#include "test/storage/temporary_directory.hpp"

namespace troupe::raft {
namespace {

struct bench_node final : raft_port {
  node_id self() const override { return id; }
  reactor& home() const override { return *place; }
  void attach(group_id, port_receiver& to) override { receiver = &to; }
  void detach(group_id) override { receiver = nullptr; }
  bool send(node_id to, lane_number, group_id, std::span<const std::string_view> parts) override {
    std::string& bytes = sent.emplace_back(to, "").second;
    for (const std::string_view part : parts)
      bytes += part;
    return true;
  }
  std::span<const peer_state> peers() const override { return known; }
  const peer_state* peer(node_id node) const override {
    const auto found = std::ranges::find(known, node, &peer_state::id);
    return found == known.end() ? nullptr : &*found;
  }
  bool is_fit() const override { return true; }
  level_number level() const override { return floor_level; }

  node_id id{};
  reactor* place = nullptr;
  port_receiver* receiver = nullptr;
  std::vector<peer_state> known;
  std::vector<std::pair<node_id, std::string>> sent;
  std::unique_ptr<log_writer> log;
  std::unique_ptr<group_member> member;
  std::string applied;
  bool is_woken = false;
};

class member_bench {
public:
  explicit member_bench(bool has_logs) {
    for (std::uint64_t n = 1; n <= nodes.size(); ++n) {
      bench_node& node = nodes.at(n - 1);
      node.id = node_id{n};
      node.place = &reactors_.at(0);
      for (std::uint64_t peer = 1; peer <= nodes.size(); ++peer)
        if (peer != n) node.known.push_back({node_id{peer}, {}, incarnation{1}, true, {}});
      const std::string path = folder_.path + '/' + std::to_string(n);
      const storage::log_options options{path + "log", path + "q", {}, false, 65536, 2};
      if (has_logs)
        node.log =
            std::make_unique<log_writer>(std::move(*storage::node_log::open(files_, options)));
    }
    for (bench_node& node : nodes)
      open(node, true);
    REQUIRE(reaches([&] { return nodes[0].member->may_serve(); }));
  }

  void open(bench_node& node, bool is_sound) {
    member_setup setup;
    setup.group = group_id{7};
    setup.port = &node;
    setup.log = node.log.get();
    if (node.log) setup.stored = node.log->load(setup.group);
    setup.first_members.voters = {node_id{1}, node_id{2}, node_id{3}};
    setup.is_sound = is_sound;
    setup.preferred_leader = node_id{1};
    const auto send = [this, &node](log_result what) {
      const std::lock_guard lock{mutex_};
      results_.emplace_back(&node, std::move(what));
    };
    node.member = std::make_unique<group_member>(
        std::move(setup), member_calls{[&node] { node.is_woken = true; }, send});
    node.applied = node.member->checkpoint_state();
  }

  /// An owner acts only when it is woken.
  template <class Condition>
  bool reaches(Condition is_reached) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds{30};
    while (!is_reached() && std::chrono::steady_clock::now() < end) {
      reactors_.turn(0);
      std::unique_lock lock{mutex_};
      auto results = std::exchange(results_, {});
      lock.unlock();
      for (auto& [node, what] : results)
        if (node->member) node->member->take(what);
      for (bench_node& node : nodes)
        turn(node);
      std::this_thread::yield();
    }
    return is_reached();
  }
  bool all_apply(const std::string& text) {
    return reaches([&] { return std::ranges::count(nodes, text, &bench_node::applied) == 3; });
  }

private:
  void turn(bench_node& node) {
    if (std::exchange(node.is_woken, false) && node.member) {
      node.member->advance();
      for (; const log_entry* command = node.member->next_command(); node.member->pop_command())
        node.applied += *command->body;
    }
    for (const auto& [to, bytes] : std::exchange(node.sent, {}))
      if (port_receiver* receiver = nodes.at(value(to) - 1).receiver)
        if (!receiver->on_message(node.id, bytes)) FAIL("a member's message is malformed");
  }

  test::still_reactors reactors_{1};
  storage::test::temporary_directory folder_;
  storage::posix_file_system files_;
  std::mutex mutex_;
  std::vector<std::pair<bench_node*, log_result>> results_;

public:
  std::array<bench_node, 3> nodes;
};

} // namespace

TEST_CASE("group_member: entries outlive the leader and the restart of all", "[raft]") {
  member_bench bench{true};
  auto& [first, second, third] = bench.nodes;
  first.member->propose("a");
  REQUIRE(bench.all_apply("a"));
  second.member->checkpoint(second.member->applied(), "a");
  first.member->propose("b");
  REQUIRE(bench.all_apply("ab"));

  first.member = nullptr;
  REQUIRE(bench.reaches(
      [&] { return bench.nodes[1].member->may_serve() || bench.nodes[2].member->may_serve(); }));
  bench_node& leader = second.member->is_leader() ? second : third;
  const log_position at = leader.member->propose("c");
  REQUIRE(bench.reaches([&] { return leader.member->committed() >= at.index; }));

  second.member = nullptr;
  third.member = nullptr;
  for (bench_node& node : bench.nodes)
    bench.open(node, false);
  CHECK(second.applied == "a");
  CHECK_FALSE(second.member->is_in_doubt());
  CHECK(bench.all_apply("abc"));
}

TEST_CASE("group_member: the leader of a deleted group starts no election", "[raft]") {
  const bool is_deleted = GENERATE(false, true);
  member_bench bench{false};
  bench_node& leader = bench.nodes[0];
  REQUIRE(leader.sent.empty());
  if (is_deleted) leader.member->disband();
  leader.member = nullptr;
  CHECK(leader.sent.size() == (is_deleted ? 0 : 2));
}

TEST_CASE("group_member: without a log it restarts in doubt and asks for a transfer", "[raft]") {
  member_bench bench{false};
  group_member& leader = *bench.nodes[0].member;
  bench_node& node = bench.nodes[2];
  const log_position at = leader.propose("a");
  REQUIRE(bench.all_apply("a"));
  leader.checkpoint(at, "a", true);
  node.member = nullptr;
  bench.open(node, false);
  CHECK(node.member->is_in_doubt());
  REQUIRE(bench.reaches([&] { return node.member->needs_transfer(); }));
  node.member->begin_receiving();
  REQUIRE(bench.reaches([&] { return node.member->is_receiving(); }));

  node.member->send_note(leader.self(), "state?");
  std::vector<group_note> notes;
  REQUIRE(bench.reaches([&] { return !notes.empty() || !(notes = leader.take_notes()).empty(); }));
  CHECK(notes[0].from == node.id);
  CHECK(notes[0].body == "state?");
  REQUIRE(node.member->install(at, leader.members_at(at.index), "a"));
  node.applied = "a";
  leader.propose("b");
  CHECK(bench.all_apply("ab"));
  CHECK(bench.reaches([&] { return node.member->is_current(); }));
}

TEST_CASE("group_member: in doubt it follows no leader that its owner distrusts", "[raft]") {
  member_bench bench{false};
  auto& [first, second, third] = bench.nodes;
  for (bench_node* node : {&second, &third}) {
    node->member = nullptr;
    bench.open(*node, false);
  }
  second.member->set_holders({second.id, third.id});
  const log_position at = first.member->propose("a");
  REQUIRE(bench.reaches([&] {
    return bench.nodes[2].member->last().index >= at.index
           || bench.nodes[2].member->needs_transfer();
  }));
  CHECK(second.member->leader() == node_id{});
  second.member->set_holders({first.id, second.id, third.id});
  CHECK(bench.all_apply("a"));
}

TEST_CASE("group_member: a survivor seizes its group, and stays its only voter", "[raft]") {
  member_bench bench{true};
  bench_node& survivor = bench.nodes[1];
  bench.nodes[0].member->propose("a");
  REQUIRE(bench.all_apply("a"));
  bench.nodes[0].member = nullptr;
  bench.nodes[2].member = nullptr;
  survivor.member->seize();
  REQUIRE(bench.reaches([&] { return survivor.member->may_serve(); }));
  survivor.member = nullptr;
  bench.open(survivor, false);
  REQUIRE(bench.reaches([&] { return survivor.member->may_serve(); }));
  survivor.member->propose("b");
  CHECK(bench.reaches([&] { return survivor.applied == "ab"; }));
}

TEST_CASE("group_member: it drops a stranger's notes, and sees its leader's restart", "[raft]") {
  member_bench bench{false};
  bench_node& node = bench.nodes[1];
  bench.nodes[0].member->send_note(node.id, "x");
  const std::string note = bench.nodes[0].sent.back().second;
  CHECK(node.receiver->on_message(node_id{9}, note));
  CHECK(node.member->take_notes().empty());
  CHECK_FALSE(node.receiver->on_message(node_id{1}, "junk"));

  REQUIRE(node.member->leader() == node_id{1});
  node.known[0].start = incarnation{2};
  node.receiver->on_peers();
  CHECK(node.member->leader() == node_id{});
}

} // namespace troupe::raft
