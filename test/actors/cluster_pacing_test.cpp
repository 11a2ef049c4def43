// Who waits because of a route, under invented times.
#include <algorithm>
#include <string>
#include <vector>

#include "actors/links/link_pacing.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::links;
using namespace std::chrono_literals;

namespace {

struct held_producers final : pacing_port {
  std::vector<routing::producer_ref> list;
  void hold(const routing::producer_ref& who) override { list.push_back(who); }
  void release(const routing::producer_ref& who) override {
    const auto it = std::ranges::find(list, who);
    REQUIRE(it != list.end());
    list.erase(it);
  }
};

constexpr int64_t mebibyte = 1024 * 1024;
const routing::producer_ref ann{0, client_id{1}}, bob{1, client_id{2}};

} // namespace

TEST_CASE("link pacing: a backlog holds producers for a moment, and while there is no room",
          "[cluster]") {
  held_producers held;
  link_pacing pacing(held, 64 * mebibyte);
  CHECK(pacing.is_idle(mebibyte / 2));
  pacing.on_sent(ann, "a", mebibyte / 2, 0ms);
  CHECK(held.list.empty());
  pacing.on_sent(ann, "a", 2 * mebibyte, 0ms);
  pacing.on_sent(ann, "a", 2 * mebibyte, 0ms);
  CHECK(held.list == std::vector{ann});
  REQUIRE(pacing.deadline() <= 2ms);
  pacing.on_progress(2 * mebibyte, 0, 2ms); // the peer is slow: producers may fill the outbox
  CHECK(held.list.empty());
  pacing.on_written(3ms);
  pacing.on_sent(ann, "a", 50 * mebibyte, 3ms);
  CHECK(held.list == std::vector{ann});
  pacing.on_progress(50 * mebibyte, mebibyte, 8ms);
  CHECK(held.list == std::vector{ann});
  pacing.on_progress(10 * mebibyte, 40 * mebibyte, 20ms);
  CHECK(held.list.empty());
  CHECK(pacing.deadline() == nanos::max());

  // A peer that takes nothing holds nobody for longer than a second.
  pacing.on_sent(ann, "a", 60 * mebibyte, 900ms);
  CHECK(held.list == std::vector{ann});
  pacing.on_progress(60 * mebibyte, 40 * mebibyte, 1010ms);
  CHECK(held.list.empty());
  pacing.on_sent(ann, "a", 60 * mebibyte, 1020ms);
  CHECK(held.list.empty());
}

TEST_CASE("link pacing: a consumer at the other server holds those who publish to it alone",
          "[cluster]") {
  held_producers held;
  link_pacing pacing(held, 64 * mebibyte);
  const uint32_t flow = flow_of("slow.subject");
  REQUIRE(flow != flow_of("other"));
  pacing.on_signal({flow, true}, 0ms);
  CHECK_FALSE(pacing.is_idle(0));
  pacing.on_sent(bob, "other", 100, 1ms);
  CHECK(held.list.empty());
  pacing.on_sent(ann, "slow.subject", 100, 1ms);
  CHECK(held.list == std::vector{ann});
  pacing.on_signal({flow, false}, 2ms);
  CHECK(held.list.empty());
  CHECK(pacing.is_idle(0));

  // No word lets it go: it goes on after a second, and waits again.
  pacing.on_signal({flow, true}, 10ms);
  pacing.on_sent(ann, "slow.subject", 100, 10ms);
  REQUIRE(pacing.deadline() == 1010ms);
  pacing.on_progress(0, 0, pacing.deadline());
  CHECK(held.list.empty());
  pacing.on_sent(ann, "slow.subject", 100, 1020ms);
  CHECK(held.list == std::vector{ann});
  pacing.on_signal(pace_renewal, 1900ms);
  pacing.on_progress(0, 0, 2500ms);
  CHECK(held.list == std::vector{ann});
  CHECK(pacing.deadline() == 2900ms);
  pacing.release_all();
  CHECK(held.list.empty());
  pacing.on_signal({flow, false}, 2530ms); // late, and of no meaning
  CHECK(pacing.is_idle(0));
}

TEST_CASE("pace signal: what one server writes the other reads, and nothing else is one",
          "[cluster]") {
  const auto read = [](const std::string& bytes) {
    peer_op op;
    next_peer_op(bytes, {}, op);
    REQUIRE(op.kind == peer_op_kind::message);
    return read_pace_signal(op);
  };
  for (const pace_signal signal : {pace_signal{0, true}, pace_signal{255, false}})
    CHECK(read(pace_line(signal)) == signal);
  for (const char* text : {"RMSG $SYS $SYS..PACE 1\r\n+\r\n", "RMSG $SYS $SYS..PACE 2\r\n*1\r\n",
                           "RMSG $SYS $SYS..PACE 3\r\n+1x\r\n",
                           "RMSG $SYS $SYS..PACE 4\r\n+257\r\n", "RMSG $SYS $SYS.PACE 2\r\n+1\r\n"})
    CHECK_FALSE(read(text));
}
