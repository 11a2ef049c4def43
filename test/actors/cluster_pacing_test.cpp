// The publishers that wait because of a link, under invented times.
#include <map>
#include <string>
#include <vector>

#include "actors/links/link_pacing.hpp"
#include "actors/session/publisher_pacing.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::links;
using namespace std::chrono_literals;

namespace {

constexpr int64_t mebibyte = int64_t{1024} * 1024;
constexpr client_id ann{1}, bob{2};
using signal_kind = pace_signal::kind;

peer_op parsed_signal(const std::string& line) {
  peer_op op;
  next_peer_op(line, {}, op);
  REQUIRE(op.kind == peer_op_kind::message);
  return op;
}

/// One end of a link, with the publishers of its server.
struct link_end final : pacing_port {
  link_pacing pacing{*this, 5};
  link_pacing::socket_state socket{.write_deadline = 10s};
  std::map<client_id, publisher_pacing> publishers;
  std::vector<std::string> lines;
  nanos now = 1s;
  int64_t flood_size = 5000;

  void pace(const routing::producer_ref& who, const pace_notice& notice) override {
    publishers[who.id].on_notice(notice, 64 * mebibyte, now);
  }
  void send_signal(const pace_signal& signal, std::string_view account) override {
    lines.push_back(pace_line(signal, account.empty() ? "$SYS" : account, false));
  }
  config::slow_consumer_policy policy() const override { return {}; }

  void publish(client_id who, int64_t bytes, std::string_view subject = "a") {
    routing::message m;
    m.subject = subject;
    m.producer.id = who;
    m.hurry = publishers[who].current();
    pacing.own().before_message("SHOP", m.producer, m.hurry, bytes, now);
    socket.pending += bytes;
    if (!pacing.is_idle(m.hurry, socket.pending)) pacing.on_sent(m, bytes, socket, now);
    if (m.hurry != haste::none) publishers[who].on_read(bytes, now);
  }
  bool end_turn() {
    pacing.own().end_run();
    return pacing.on_progress(socket, now);
  }
  void take_signals(link_end& from) {
    for (const std::string& line : std::exchange(from.lines, {})) {
      const peer_op op = parsed_signal(line);
      pacing.on_signal(read_pace_signal(op).value(), op.account, socket.pending, now);
    }
  }
  /// A message from `from`, whose socket takes it at once; returns its publisher's number here.
  uint64_t take_message(link_end& from, client_id who, int64_t bytes) {
    from.publish(who, bytes);
    from.socket.pending = 0;
    take_signals(from);
    const uint64_t number = pacing.peers().current_number();
    from.end_turn();
    take_signals(from);
    return number != 0 ? number : flow_of("a");
  }
  void notify(link_end& to, uint64_t number, const pace_notice& notice) {
    pacing.peers().on_notice(number, notice, now);
    to.take_signals(*this);
  }

  /// Ann sends 10 messages a millisecond if she may, and the socket takes `pace` bytes in one.
  /// False: the link is to be closed.
  bool flood(nanos time, int64_t pace, bool is_hurried) {
    publisher_pacing& publisher = publishers[ann];
    for (const nanos end = now + time; now < end; now += 1ms) {
      if (publisher.deadline() <= now) publisher.on_deadline(now);
      for (int i = 0; i < 10 && !publisher.waits(); ++i)
        publish(ann, flood_size);
      if (is_hurried) publisher.on_notice({pace_order::kept_up, 9}, 0, now);
      const int64_t taken = std::min(pace, socket.pending);
      socket.pending -= taken;
      socket.taken += taken;
      if (!end_turn()) return false;
      REQUIRE(socket.pending < 65 * mebibyte + 10 * flood_size);
    }
    return true;
  }
};

} // namespace

TEST_CASE("link pacing: a pause within write_deadline stops publishers", "[cluster]") {
  link_end near;
  const bool is_hurried = GENERATE(false, true);
  REQUIRE(near.flood(9500ms, 0, is_hurried));
  CHECK(near.socket.pending > (is_hurried ? 64 : 48) * mebibyte);
  REQUIRE(near.flood(20s, 200'000, is_hurried));
  CHECK(near.socket.pending < mebibyte);
  CHECK_FALSE(near.publishers[ann].waits());
}

TEST_CASE("link pacing: a silent server keeps its backlog until that holds publishers",
          "[cluster]") {
  link_end near;
  near.socket.silent_for = 1min;
  near.publish(ann, 40 * mebibyte);
  CHECK(near.end_turn());
  near.socket.silent_for = 3900ms;
  REQUIRE(near.flood(2s, 0, false));
  REQUIRE(near.publishers[ann].waits());
  near.socket.silent_for = 4s;
  near.socket.write_deadline = 11s;
  CHECK(near.end_turn());
  near.socket.write_deadline = 10s;
  CHECK_FALSE(near.end_turn());
}

TEST_CASE("link pacing: its own earlier messages do not hurry a patient publisher", "[cluster]") {
  link_end near;
  reader_pacing reader{64 * mebibyte};
  const reader_terms terms{near, 9};
  const auto arrive = [&](client_id who, haste hurry) {
    routing::message m;
    m.producer.id = who;
    m.hurry = hurry;
    reader.count(terms, m, mebibyte, 60 * mebibyte);
    reader.hold(terms, m, mebibyte, near.now);
    reader.settle(terms, 60 * mebibyte);
  };
  reader.look(0, false, near.now);
  arrive(ann, haste::hurried);
  arrive(ann, haste::watched);
  CHECK_FALSE(is_hurried(near.publishers[ann].current()));
  arrive(bob, haste::hurried);
  CHECK(is_hurried(near.publishers[ann].current()));
}

TEST_CASE("link pacing: a slow link is closed only if it stops a hurried publisher", "[cluster]") {
  CHECK(link_end{}.flood(60s, 300, false));
  CHECK_FALSE(link_end{}.flood(30s, 300, true));
  CHECK(link_end{}.flood(60s, 20'000, true));
}

TEST_CASE("link pacing: large messages ask more of a link, but not of its pause", "[cluster]") {
  link_end near;
  near.flood_size = mebibyte / 4;
  SECTION("slow") { CHECK_FALSE(near.flood(15s, 20'000, true)); }
  SECTION("paused") {
    REQUIRE(near.flood(9500ms, 0, true));
    CHECK(near.flood(9s, 20'000, true));
  }
}

TEST_CASE("link pacing: a second pause may take nearly write_deadline too", "[cluster]") {
  link_end near;
  near.flood_size = 13'000;
  near.socket.max_backlog = 50 * mebibyte;
  REQUIRE(near.flood(2s, 0, true));
  REQUIRE(near.socket.pending > near.socket.max_backlog);
  REQUIRE(near.flood(2s, 7000, true));
  CHECK(near.flood(9s, 0, true));
  CHECK_FALSE(near.flood(1100ms, 0, true));
}

TEST_CASE("link pacing: a socket that holds nobody is too slow at its bound", "[cluster]") {
  link_end near;
  REQUIRE(near.flood(2s, 0, false));
  REQUIRE(near.publishers[ann].waits());
  near.socket.holds_nobody = true;
  REQUIRE(near.flood(200ms, 0, false));
  CHECK_FALSE(near.publishers[ann].waits());
  CHECK_FALSE(near.flood(200ms, 0, false));
}

TEST_CASE("link pacing: behind a busy link only a slow reader is a reason to hurry", "[cluster]") {
  link_end near, far;
  const uint64_t of_ann = far.take_message(near, ann, mebibyte / 2);
  REQUIRE(near.flood(2s, 0, false));
  far.notify(near, of_ann, {pace_order::kept_up, 8});
  CHECK(near.publishers[ann].waits());
  far.notify(near, of_ann, {pace_order::lag, 7});
  far.notify(near, of_ann, {pace_order::kept_up, 8});
  near.pace({0, ann}, {.what = pace_order::lag, .link = 5});
  CHECK(near.publishers[ann].current() == haste::forced);
}

TEST_CASE("link pacing: a reader's line takes only so many publishers of a peer", "[cluster]") {
  link_end near;
  reader_pacing reader(mebibyte);
  routing::message m;
  for (uint64_t n = 0; n < 5000; ++n) {
    m.producer.id = client_id{routing::remote_producer | n};
    reader.hold({near, 7}, m, 1, near.now);
  }
  CHECK(reader.held().size() == 4096);
  m.producer.id = ann;
  CHECK(reader.hold({near, 7}, m, 1, near.now));
}

TEST_CASE("link pacing: a reader holds its publisher, and no other of that subject", "[cluster]") {
  link_end near, far;
  const uint64_t unnamed = far.take_message(near, ann, 100);
  CHECK(unnamed == flow_of("a"));
  far.notify(near, unnamed, {pace_order::hold});
  const uint64_t of_ann = far.take_message(near, ann, 100);
  const uint64_t of_bob = far.take_message(near, bob, 100);
  REQUIRE(of_ann != of_bob);
  CHECK_FALSE(near.publishers[ann].waits());
  far.pacing.peers().on_notice(of_ann, {pace_order::hold}, far.now);
  CHECK(parsed_signal(far.lines.at(0)).account == "SHOP");
  near.take_signals(far);
  far.take_message(near, bob, 100);
  CHECK(near.publishers[ann].waits());
  CHECK_FALSE(near.publishers[bob].waits());
  far.notify(near, of_ann, {pace_order::release});
  CHECK_FALSE(near.publishers[ann].waits());
  near.now += named_publishers::naming_time;
  near.publish(ann, 100);
  CHECK(near.lines.empty());
}

TEST_CASE("link pacing: a subscriber behind the link that keeps up hurries a publisher",
          "[cluster]") {
  link_end near, far;
  const uint64_t of_ann = far.take_message(near, ann, mebibyte / 2);
  far.notify(near, of_ann, {pace_order::lag, 7});
  far.notify(near, of_ann, {pace_order::kept_up, 8});
  far.notify(near, of_ann, {pace_order::lag, 8});
  far.take_message(near, ann, mebibyte / 2);
  CHECK(near.publishers[ann].waits());
  far.notify(near, of_ann, {pace_order::lag_over});
  CHECK(near.publishers[ann].waits());
  far.notify(near, of_ann, {pace_order::kept_up, 8});
  CHECK_FALSE(near.publishers[ann].waits());
  near.publish(ann, 1);
  far.take_signals(near);
  CHECK(far.pacing.peers().current_haste() == haste::forced);
  far.notify(near, of_ann, {pace_order::stall, 0, 1, 100});
  CHECK_FALSE(near.publishers[ann].waits());
}

TEST_CASE("link pacing: reports count again as soon as the link's backlog drains", "[cluster]") {
  link_end near, far;
  const uint64_t of_ann = far.take_message(near, ann, mebibyte / 2);
  far.notify(near, of_ann, {pace_order::kept_up, 8}); // that server sends notices
  near.pace({0, ann}, {pace_order::lag, 7});          // a slow reader here
  near.publish(bob, 40 * mebibyte);
  near.flood(10ms, 0, false);
  far.notify(near, of_ann, {pace_order::kept_up, 8});
  CHECK(near.publishers[ann].current() == haste::watched);
  near.socket.pending = 8 * mebibyte;
  far.notify(near, of_ann, {pace_order::kept_up, 8});
  CHECK(near.publishers[ann].current() == haste::forced);
}

TEST_CASE("link pacing: a server that sends no notices counts as keeping up", "[cluster]") {
  link_end near;
  near.pace({0, ann}, {pace_order::lag, 7});
  near.publish(ann, mebibyte / 2);
  CHECK(near.publishers[ann].current() == haste::forced);
}

TEST_CASE("link pacing: holds lapse while the other server stands still", "[cluster]") {
  link_end near, far;
  const uint64_t of_ann = far.take_message(near, ann, mebibyte / 2);
  for (int i = 0; i < 3; ++i)
    far.notify(near, of_ann, {pace_order::hold});
  REQUIRE(near.pacing.deadline() == 2s);
  near.now = far.now = 2s;
  near.end_turn();
  CHECK_FALSE(near.publishers[ann].waits());
  far.end_turn();
  CHECK(far.pacing.deadline() == 2300ms);
  near.take_signals(far);
  CHECK(near.publishers[ann].waits());
  near.pacing.release_all();
  CHECK_FALSE(near.publishers[ann].waits());
}

TEST_CASE("link pacing: a peer releases only its own holds, of names that it got", "[cluster]") {
  link_end near, far;
  const uint64_t of_ann = far.take_message(near, ann, mebibyte / 2);
  far.notify(near, of_ann + 1, {pace_order::hold});
  CHECK_FALSE(near.publishers[ann].waits());
  near.pace({0, ann}, {pace_order::hold});
  far.notify(near, of_ann, {pace_order::release});
  CHECK(near.publishers[ann].waits());
}

TEST_CASE("pace signal: one server reads what the other writes, and nothing else", "[cluster]") {
  for (const pace_signal signal :
       {pace_signal{signal_kind::renewal}, pace_signal{signal_kind::ask_for_names},
        pace_signal{signal_kind::publisher}, pace_signal{signal_kind::ask_for_interest},
        pace_signal{signal_kind::publisher, 256, haste::forced},
        pace_signal{signal_kind::notice, 300, {}, {pace_order::lag, UINT32_MAX}}})
    CHECK(read_pace_signal(parsed_signal(pace_line(signal, "A", false))) == signal);
  CHECK(pace_line({signal_kind::renewal}, {}, true) == "LMSG $SYS..PACE 4\r\n+256\r\n");
  for (const char* text : {"", "+", "*1", "+1", "-1", "+1x", "+257", "-256", "+1 1", "@5 0",
                           "@256 5", "@256", "@262144 0", "!256 6 0", "!0 0 0", "!256 0 0 0"}) {
    peer_op op;
    op.subject = pace_subject;
    op.payload = text;
    CHECK_FALSE(read_pace_signal(op));
  }
}
