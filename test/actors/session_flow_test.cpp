// Pacing under virtual time: the flow gate, the write deadline, and crowds of clients that use
// both.
#include "actors/session/flow_gate.hpp"

#include <algorithm>
#include <random>
#include <vector>

#include "actors/session/write_deadline.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

constexpr int64_t mega = 1024 * 1024;

/// Clients of a server whose time is counted in steps of a millisecond. Each may publish, read, or
/// both.
class flow_crowd {
public:
  struct client {
    explicit client(int64_t max_pending) : gate(max_pending) {}

    // What it does.
    int64_t pace = 0; // bytes that it reads in a millisecond
    nanos pause_from{}, pause_to{};
    std::vector<size_t> to; // who gets what it publishes; one may stand there several times
    int64_t message = 4000;
    int64_t left = 0;                // bytes to publish
    bool reads_when_written = false; // one thread for both: it writes first

    // What became of it.
    flow_gate gate;
    write_deadline deadline;
    std::vector<size_t> held;
    nanos release_at{};
    int64_t pending = 0, in_socket = 0, taken = 0, most_pending = 0, idle = 0;
    bool blocked = false, waits = false, overflowed = false, late = false;
    bool gone() const { return overflowed || late; }
  };

  flow_crowd(uint32_t seed, int64_t max_pending) : max_pending_(max_pending), random_(seed) {}

  client& add() { return clients_.emplace_back(max_pending_); }
  client& operator[](size_t i) { return clients_[i]; }
  const std::vector<client>& all() const { return clients_; }
  uint32_t pick(uint32_t below) { return static_cast<uint32_t>(random_() % below); }

  /// Until nobody has anything left to write or to read, or `limit` has passed.
  nanos run(nanos limit) {
    const nanos end = now_ + limit;
    for (; now_ < end && busy(); now_ += 1ms) {
      const size_t first = random_() % clients_.size();
      for (size_t i = 0; i < clients_.size(); ++i)
        step((first + i) % clients_.size());
    }
    return now_;
  }

private:
  static constexpr int64_t socket_bytes = 2 * mega, read_bytes = 128 * 1024, reads_in_step = 8;

  bool busy() const {
    return std::any_of(clients_.begin(), clients_.end(), [](const client& c) {
      return !c.gone() && (c.left > 0 || c.pending > 0 || c.in_socket > 0);
    });
  }

  void step(size_t i) {
    client& c = clients_[i];
    if (c.gone()) return;
    for (int64_t n = 0; n < reads_in_step && c.left > 0 && !c.waits; ++n)
      publish(i);
    flush(i);
    const bool pauses =
        (now_ >= c.pause_from && now_ < c.pause_to) || (c.reads_when_written && c.left > 0);
    const int64_t n = pauses ? 0 : std::min(c.pace, c.in_socket);
    if (!pauses && n < c.pace && !c.held.empty() && c.gate.lagging()) ++c.idle;
    c.in_socket -= n;
    c.taken += n;
    if (!c.held.empty() && c.release_at <= now_) {
      c.gate.on_hold_expired();
      release(i);
    }
    if (c.blocked)
      c.late = c.deadline.judge(now_, 10s, c.taken, c.pending) != write_deadline::verdict::in_time;
    if (c.gone()) close(i);
  }

  void publish(size_t i) {
    for (int64_t done = 0; done < read_bytes && clients_[i].left > 0; done += clients_[i].message) {
      clients_[i].left -= clients_[i].message;
      for (size_t to : clients_[i].to)
        deliver(i, to);
    }
  }

  void deliver(size_t from, size_t to) {
    client& c = clients_[to];
    if (c.gone()) return;
    c.pending += clients_[from].message;
    c.most_pending = std::max(c.most_pending, c.pending);
    if (!c.gate.holds(c.pending)) return;
    if (c.gate.overflows(c.pending, 0)) {
      c.overflowed = true;
      return close(to);
    }
    if (std::find(c.held.begin(), c.held.end(), from) != c.held.end()) return;
    if (c.held.empty())
      c.release_at = now_ + (c.gate.lagging() ? flow_gate::look_every : flow_gate::soft_hold);
    c.held.push_back(from);
    clients_[from].gate.hold();
    clients_[from].waits = true;
  }

  void flush(size_t i) {
    client& c = clients_[i];
    // epoll tells of room when a third of the buffer is free.
    if (c.blocked && c.in_socket > socket_bytes / 3 * 2) return;
    const int64_t n = std::min(c.pending, socket_bytes - c.in_socket);
    c.pending -= n;
    c.in_socket += n;
    if (c.pending > 0 && !c.blocked) c.deadline.begin(now_);
    c.blocked = c.pending > 0;
    if (!c.held.empty() || c.gate.lagging()) release(i);
  }

  void release(size_t i) {
    client& c = clients_[i];
    if (!c.held.empty() && c.release_at <= now_) {
      c.gate.look(c.taken, now_);
      c.release_at = now_ + flow_gate::look_every;
      c.overflowed |= c.gate.overflows(c.pending, 0);
    }
    let_go(c, c.gate.release(c.held.size(), c.pending));
  }

  void let_go(client& c, size_t n) {
    for (size_t k = 0; k < n; ++k)
      if (client& p = clients_[c.held[k]]; p.gate.let_go()) p.waits = false;
    c.held.erase(c.held.begin(), c.held.begin() + static_cast<ptrdiff_t>(n));
  }

  void close(size_t i) {
    client& c = clients_[i];
    let_go(c, c.held.size());
    c.left = 0;
  }

  int64_t max_pending_;
  std::mt19937 random_;
  std::vector<client> clients_;
  nanos now_ = 1s;
};

} // namespace

TEST_CASE("flow gate: holds producers from a short backlog on while the consumer keeps up",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  CHECK_FALSE(gate.holds(flow_gate::soft_high));
  CHECK(gate.holds(flow_gate::soft_high + 1));
  CHECK(gate.release(3, flow_gate::soft_low + 1) == 0);
  CHECK(gate.release(3, flow_gate::soft_low) == 3);
  CHECK_FALSE(gate.lagging());
}

TEST_CASE("flow gate: a lagging consumer holds nobody before three quarters of its limit",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  gate.on_hold_expired();
  gate.look(0, 1s);
  CHECK(gate.release(2, 2 * mega) == 2);
  CHECK_FALSE(gate.holds(48 * mega));
  CHECK(gate.holds(48 * mega + 1));
  CHECK(gate.beyond_mark(48 * mega + 1));
  CHECK(gate.release(5, 48 * mega) == 0);
  CHECK(gate.release(5, 48 * mega - flow_gate::share) == 2); // as many as there is room for
  CHECK(gate.release(0, 0) == 0);
  CHECK_FALSE(gate.lagging());
}

TEST_CASE("flow gate: its marks shrink with a small limit", "[session][flow]") {
  flow_gate gate(1024);
  CHECK(gate.quick_limit() == 256);
  CHECK(gate.holds(257));
  gate.on_hold_expired();
  CHECK_FALSE(gate.holds(768));
  CHECK(gate.holds(769));
  CHECK(gate.release(1, 128) == 1);
}

TEST_CASE("flow gate: a consumer that takes nothing gets more room with time, up to its limit",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  gate.on_hold_expired();
  nanos now = 1s;
  for (gate.look(0, now); !gate.overflows(64 * mega + 1, 0); gate.look(0, now += 5ms))
    REQUIRE(now < 60s);
  CHECK(now >= 32s);
  CHECK(gate.holds(64 * mega + 1));
  CHECK_FALSE(gate.holds(64 * mega));
  CHECK_FALSE(gate.overflows(64 * mega, 0));
  // Once it has caught up nothing is left of that.
  CHECK(gate.release(1, 0) == 1);
  CHECK_FALSE(gate.overflows(64 * mega + 1, 0));
}

TEST_CASE("flow gate: what a consumer has of its own is bounded, however it reads",
          "[session][flow]") {
  flow_gate gate(64 * mega);
  CHECK_FALSE(gate.overflows(10'000 * mega, 100 * mega));
  CHECK(gate.overflows(200 * mega, 200 * mega));
}

TEST_CASE("write deadline: asks for a part of the backlog, not for all of it", "[session][flow]") {
  const nanos limit = 8s;
  write_deadline d;
  d.begin(1s);
  int64_t taken = 0;
  for (nanos now = 1s; now < 100s; now += 100ms)
    REQUIRE(d.judge(now, limit, taken += 2000, 50 * mega) == write_deadline::verdict::in_time);
}

TEST_CASE("write deadline: a reader that takes too little is late, then stuck", "[session][flow]") {
  const nanos limit = 8s;
  write_deadline d;
  d.begin(1s);
  nanos now = 1s;
  int64_t taken = 5000;
  const auto wait = [&](int64_t step) {
    auto verdict = write_deadline::verdict::in_time;
    for (; verdict == write_deadline::verdict::in_time && now < 100s;
         now = std::max(now + 1ms, d.due(limit)))
      verdict = d.judge(now, limit, taken += step, mega);
    return verdict;
  };
  CHECK(wait(0) == write_deadline::verdict::late); // it had only just stopped
  CHECK(now <= 9s + 1s);
  CHECK(wait(0) == write_deadline::verdict::stuck);
  d.begin(now);
  CHECK(wait(1) == write_deadline::verdict::late);
  CHECK(wait(1) == write_deadline::verdict::late);
}

TEST_CASE("write deadline: a negative one is none", "[session][flow]") {
  write_deadline d;
  d.begin(1s);
  CHECK(d.due(-1s) == nanos::max());
  CHECK(d.judge(1000s, -1s, 0, mega) == write_deadline::verdict::in_time);
}

TEST_CASE("write deadline: less than its share of bytes is enough where no more waits",
          "[session][flow]") {
  write_deadline d;
  d.begin(0s);
  CHECK(d.judge(1s, 8s, 0, 100) == write_deadline::verdict::in_time);
  CHECK(d.judge(2s, 8s, 100, 100) == write_deadline::verdict::in_time);
  CHECK(d.judge(9s, 8s, 200, 100) == write_deadline::verdict::in_time);
}

TEST_CASE(
    "pacing: whoever reads steadily is never closed and never waits for a producer that is held",
    "[session][flow]") {
  const uint32_t seed = GENERATE(range(0, troupe::test::rounds(12)));
  INFO("seed " << seed);
  flow_crowd crowd(seed, 64 * mega);
  const size_t readers = 1 + crowd.pick(5), publishers = crowd.pick(30);
  for (size_t i = 0; i < readers; ++i) {
    auto& c = crowd.add();
    c.pace = 1000 << crowd.pick(10); // 1 to 512 MB a second
    if (crowd.pick(4) == 0) {
      c.pause_from = 2s;
      c.pause_to = 6s;
    }
    if (publishers == 0 || crowd.pick(2) == 0) { // it gets its own messages, three times at most
      c.left = 70 * mega;
      c.to.assign(1 + crowd.pick(3), i);
    }
  }
  for (size_t i = 0; i < publishers; ++i) {
    auto& c = crowd.add();
    c.pace = 1000;
    c.left = static_cast<int64_t>(90 * mega / publishers);
    for (size_t r = 0; r < readers; ++r)
      if (r == 0 || crowd.pick(2) == 0) c.to.push_back(r);
  }
  for (size_t i = 0; i < readers + publishers; ++i)
    crowd[i].message = 1024 << crowd.pick(11); // up to 1 MiB
  crowd.run(3000s);
  for (const auto& c : crowd.all()) {
    CHECK_FALSE(c.overflowed);
    CHECK_FALSE(c.late);
    CHECK(c.left <= 0);
    CHECK(c.pending == 0);
    CHECK(c.idle < 20);
    CHECK(c.most_pending < (64 + 3 * 40) * mega);
  }
}

TEST_CASE("pacing: clients that write first and read later end their waiting for each other",
          "[session][flow]") {
  const uint32_t seed = GENERATE(range(0, troupe::test::rounds(8)));
  const int64_t each = GENERATE(60, 500) * mega;
  INFO("seed " << seed);
  flow_crowd crowd(seed, 64 * mega);
  const size_t n = 1 + crowd.pick(4);
  for (size_t i = 0; i < n; ++i) {
    auto& c = crowd.add();
    c.pace = 50'000;
    c.left = each;
    c.to = {(i + 1) % n};
    c.reads_when_written = true;
  }
  const nanos took = crowd.run(200s);
  CHECK(took < 60s);
  for (const auto& c : crowd.all())
    if (each <= 64 * mega) CHECK_FALSE(c.gone());
}

TEST_CASE("pacing: a reader that takes nothing is closed by the deadline, and its producers go on",
          "[session][flow]") {
  flow_crowd crowd(1, 64 * mega);
  crowd.add();                // dead
  crowd.add().pace = 100'000; // gets the same
  for (int i = 0; i < 3; ++i) {
    auto& c = crowd.add();
    c.left = 200 * mega;
    c.to = {0, 1};
  }
  const nanos took = crowd.run(200s);
  CHECK(crowd[0].late);
  CHECK_FALSE(crowd[1].gone());
  CHECK(took < 11s + 10s);
}

TEST_CASE("pacing: a steady reader stays however far it is below the least pace",
          "[session][flow]") {
  flow_crowd crowd(1, 4 * mega);
  crowd.add().pace = GENERATE(10, 100, 400); // kB a second
  auto& publisher = crowd.add();
  publisher.left = 9 * mega;
  publisher.to = {0};
  crowd.run(1000s);
  CHECK_FALSE(crowd[0].gone());
  CHECK(crowd[0].taken >= 9 * mega);
  CHECK(crowd[0].most_pending < 5 * mega);
}

TEST_CASE("flow gate: shared bytes from another server are bounded", "[session][flow]") {
  flow_gate gate(64 * mega);
  int64_t pending = 0;
  while (!gate.overflows(pending, 0) && pending < 1000 * mega)
    gate.on_remote(mega, pending += mega);
  CHECK(pending == (64 + 256 + 1) * mega);
}
