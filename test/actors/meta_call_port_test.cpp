#include "actors/jetstream/meta/call_port.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

constexpr raft::node_id called_node{2};

/// Node 1, whose peer is the test.
struct calling_node final : raft::raft_port {
  raft::node_id self() const override { return raft::node_id{1}; }
  reactor& home() const override { return *place; }
  void attach(raft::group_id, raft::port_receiver& to) override { receiver = &to; }
  void detach(raft::group_id) override { receiver = nullptr; }
  bool send(raft::node_id, raft::lane_number, raft::group_id,
            std::span<const std::string_view> parts) override {
    sent.push_back(decode_call(parts.front()).value());
    return true;
  }
  std::span<const raft::peer_state> peers() const override { return {}; }
  const raft::peer_state* peer(raft::node_id) const override { return nullptr; }
  bool is_fit() const override { return true; }
  level_number level() const override { return floor_level; }

  void receive(const call_message& message, std::int64_t times = 1) const {
    for (const std::string bytes = encode_call(message, first_level); times > 0; --times)
      receiver->on_message(called_node, bytes);
  }

  troupe::test::still_reactors reactors{1};
  reactor* place = &reactors.at(0);
  raft::port_receiver* receiver = nullptr;
  std::vector<call_message> sent;
  std::int64_t served = 0, answered = 0;
  cluster_tools tools;
  meta_context context{tools, *this, nullptr, [] {}, nullptr, nullptr, nullptr, nullptr};
  call_port calls{context,
                  [this](raft::node_id, const call_body&, const call_port::on_reply&) { ++served; },
                  nullptr};

  void ask_for_barrier() {
    calls.call(called_node, barrier_call{}, nanos::max(),
               [this](const call_reply&) { ++answered; });
  }
};

} // namespace

TEST_CASE("call port: one account's calls leave room for other calls and for replies") {
  calling_node f;
  f.ask_for_barrier();
  const call_message flood{7, report_call{"A", {}, true, {}}};
  f.receive(flood, call_shares::most_calls + 1);
  f.receive({8, report_call{"B", {}, true, {}}});
  f.receive({9, barrier_call{}});
  f.receive({f.sent.at(0).id, call_reply{}});
  f.calls.advance();
  CHECK(f.served == call_shares::most_calls + 2);
  CHECK(f.answered == 1);
  f.receive(flood);
  REQUIRE(f.sent.size() == 2);
  CHECK(f.sent[1].id == 7);
  CHECK(std::get<call_reply>(f.sent[1].body).outcome == call_outcome::again);
}

TEST_CASE("call port: barriers beyond a few go as one, which leaves after them all") {
  calling_node f;
  for (int n = 0; n < call_port::most_open_barriers + 1000; ++n)
    f.ask_for_barrier();
  f.receive({f.sent.at(0).id, call_reply{}});
  f.calls.advance();
  CHECK(f.answered == 1);
  f.ask_for_barrier();
  CHECK(std::ssize(f.sent) == call_port::most_open_barriers + 1);
  f.receive({f.sent.back().id, call_reply{}});
  f.calls.advance();
  CHECK(f.answered == 1001);
}

} // namespace troupe::jetstream
