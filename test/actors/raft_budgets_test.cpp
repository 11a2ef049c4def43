// The budgets of a route and of a node's memory.
#include <algorithm>
#include <deque>

#include "actors/jetstream/replica/slice_gate.hpp"
#include "actors/raft/send_window.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe::raft {
namespace {

/// A port that always has more to send.
struct saturated_route {
  using nanos = std::chrono::nanoseconds;

  /// Returns the used part of the rate.
  double run(nanos span, double rate, nanos round_trip) {
    const std::uint64_t before = window.position(0) - budget.under_way();
    longest_wait = {};
    for (const nanos end = now + span; now < end; acks.pop_front()) {
      while (window.has_room()) {
        const std::size_t bytes = budget.piece_bytes();
        free_at = std::max(free_at, now)
                  + nanos(static_cast<std::int64_t>(1e9 * static_cast<double>(bytes) / rate));
        longest_wait = std::max(longest_wait, free_at - now);
        if (window.on_sent(0, bytes, now) || !window.has_room())
          acks.emplace_back(free_at + round_trip, window.position(0));
      }
      now = std::max(now, acks.front().first);
      window.on_ack(0, acks.front().second, now);
    }
    return static_cast<double>(window.position(0) - budget.under_way() - before) / rate
           / std::chrono::duration<double>(span).count();
  }

  route_budget budget;
  send_window window{budget, 1, 1};
  std::deque<std::pair<nanos, std::uint64_t>> acks;
  nanos now{}, free_at{}, longest_wait{};
};

} // namespace

TEST_CASE("raft budgets: a route is kept busy, with a short backlog", "[raft]") {
  for (const auto& [rate, round_trip] :
       {std::pair{1e9, 1ms}, {1e8, 200ms}, {1e7, 600ms}, {1e6, 1ms}, {1e6, 100ms}}) {
    saturated_route route;
    route.run(5 * round_trip + (rate < 1e7 ? 2s : 0s), rate, round_trip);
    CHECK(route.run(10s, rate, round_trip) > 0.95);
    CHECK(route.longest_wait < round_trip * 3 / 2 + 300ms);
  }
}

TEST_CASE("raft budgets: the limit follows a route that changes", "[raft]") {
  saturated_route route;
  route.run(1s, 1e9, 1ms);
  route.run(40s, 1e6, 1ms);
  CHECK(route.run(5s, 1e6, 1ms) > 0.95);
  CHECK(route.longest_wait < 300ms);
  route.run(4s, 1e8, 200ms);
  CHECK(route.run(5s, 1e8, 200ms) > 0.95);
}

TEST_CASE("raft budgets: groups share the memory for kept entries", "[raft]") {
  const auto budget = std::make_shared<memory_budget>(0, 1000);
  std::deque<budget_share> groups;
  std::uint64_t sum = 0;
  for (int i = 0; i < 10; ++i)
    sum += groups.emplace_back(budget).keep(5000);
  CHECK(sum == 1500);
  for (int turn = 0; turn < 3; ++turn)
    for (budget_share& group : groups)
      group.keep(5000);
  for (budget_share& group : groups)
    CHECK(group.keep(5000) == 100);
  groups.clear();
  CHECK(budget_share(budget).keep(5000) == 1000);
}

TEST_CASE("raft budgets: catch-ups wait in their order, and not for another node", "[raft]") {
  int wakes = 0;
  const budget_access access{.memory = std::make_shared<memory_budget>(100),
                             .wake = [&wakes] { ++wakes; }};
  ticket_ptr first = access.ask(node_id{1}, 80);
  const ticket_ptr second = access.ask(node_id{1}, 80), third = access.ask(node_id{1}, 10);
  CHECK((first->is_granted() && !second->is_granted() && !third->is_granted()));
  CHECK(access.ask(node_id{2}, 500)->is_granted());
  first->resize(20);
  CHECK((second->is_granted() && !third->is_granted()));
  first.reset();
  CHECK(third->is_granted());
  CHECK(wakes == 2);
}

TEST_CASE("raft budgets: a new limit holds for the catch-ups that wait", "[raft]") {
  int wakes = 0;
  const budget_access access{.memory = std::make_shared<memory_budget>(100),
                             .wake = [&wakes] { ++wakes; }};
  ticket_ptr first = access.ask(node_id{1}, 80);
  const ticket_ptr second = access.ask(node_id{1}, 80), third = access.ask(node_id{1}, 80);
  access.memory->set_most_catchup(160);
  CHECK(wakes == 1);
  access.memory->set_most_catchup(1);
  first.reset();
  CHECK((second->is_granted() && !third->is_granted()));
}

TEST_CASE("raft budgets: a slice waits for its route and for other streams' slices", "[raft]") {
  bool has_room = false;
  const budget_access access{.memory = std::make_shared<memory_budget>(2 << 20),
                             .admits = [&has_room](node_id, std::uint64_t) { return has_room; }};
  jetstream::slice_gate one(access), other(access);
  const jetstream::slice_request asked{.transfer = 1, .mebibytes = 8};
  one.on_request(node_id{1}, asked);
  other.on_request(node_id{1}, asked);
  CHECK(one.take_admitted(0s).empty());
  has_room = true;
  CHECK(one.take_admitted(0s).at(0).second.mebibytes == 2);
  CHECK(other.take_admitted(0s).empty());
  has_room = false;
  one.on_request(node_id{1}, asked); // its answer is still in the port
  has_room = true;
  CHECK(one.take_admitted(1s).empty());
  CHECK(other.take_admitted(1s).empty());
  SECTION("the transfer ends") { one.on_following(node_id{1}); }
  SECTION("the follower falls silent") { one.take_admitted(2s); }
  CHECK(other.take_admitted(2s).size() == 1);
}

} // namespace troupe::raft
