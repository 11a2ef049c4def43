// A sender's `hold_core` against the `sender_table` of changing leaders.
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "actors/jetstream/stream/sender_log.hpp"
#include "actors/routing/hold_core.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"

namespace troupe::test::held {
namespace {

using namespace std::chrono_literals;
using jetstream::sender_table;
using routing::hold_core;
using routing::leader_interest;
using texts = std::vector<std::string>;

/// A message is its subject, and its reply subject too. The stream refuses the subject `bad`.
struct hold_bench : routing::hold_port {
  struct packet {
    std::string subject; // empty: a probe
    publish_stamp stamp;
  };

  hold_bench() {
    log->lead();
    records->save(*table, 0, now);
  }
  virtual ~hold_bench() = default;

  void answer(std::string_view to, std::string_view payload, std::uint32_t) override {
    answers.push_back(std::string(to).append(payload));
  }
  void fail(const routing::message& m, routing::hold_failure why, bool) override {
    answer(m.reply, texts{" no leader", " lost", " unreachable"}.at(static_cast<size_t>(why)), 0);
  }
  bool repeat(const routing::message& m, const publish_stamp& stamp) override {
    if (m.subject != "gone") sent.push_back({std::string(m.subject), stamp});
    return m.subject != "gone";
  }
  void probe(const publish_stamp& stamp) override { sent.push_back({"", stamp}); }

  void publish(const texts& subjects) {
    for (const std::string& subject : subjects) {
      routing::message m;
      m.subject = m.reply = subject;
      repeat(m, core.add(m, false, now));
    }
  }
  void take(const packet& one) {
    if (one.subject.empty()) {
      for (const publish_receipt& part : table->answer_probe(one.stamp, leadership, now))
        receipts.push_back(part);
    } else if (one.subject != "denied" && table->accept(one.stamp, now)) {
      if (one.subject == "bad") table->add_answer(one.stamp, {}, " refused", false);
      else table->add_stored(one.stamp, (stored.push_back(one.subject), stored.size()));
      table->finish(one.stamp);
    }
  }
  void leader_turn(std::string_view refusal = {}) {
    for (const packet& one : std::exchange(sent, {}))
      take(one);
    for (const std::uint64_t sender : table->take_changed()) {
      records->save(*table, sender, now);
      for (const publish_receipt& part : table->release(sender, table->seal(sender), refusal))
        receipts.push_back(part);
    }
    REQUIRE(log->enter({log->mark().index + 1, raft::term_number{1}}, log->take_staged_changes()));
  }
  void sender_turn(hold_core::nanos later = 100ms,
                   leader_interest interest = leader_interest::member) {
    for (const publish_receipt& one : std::exchange(receipts, {}))
      core.on_receipt(one, now);
    core.advance(interest, now += later);
  }
  void settle() {
    for (int n = 0; n < 40; ++n) {
      leader_turn();
      sender_turn();
    }
  }
  void change_leader() {
    ++leadership;
    table.emplace(false, now);
    REQUIRE(records.emplace(*log).load(log->take_content().metadata, *table, now));
  }

  hold_core::nanos now = 10h;
  hold_core core{*this, 7, 1};
  storage::memory_file_system files;
  std::unique_ptr<storage::consumer_log> log =
      std::move(*storage::consumer_log::open_replicated(files, "/"));
  std::optional<sender_table> table{std::in_place, true, now};
  std::optional<jetstream::sender_log> records{std::in_place, *log};
  std::uint64_t leadership = 1;
  std::vector<packet> sent;
  std::vector<publish_receipt> receipts;
  texts answers, stored;
};

} // namespace

TEST_CASE_METHOD(hold_bench,
                 "held publishes: the next leader repeats answers, and stores the rest") {
  publish({"a", "bad", "b"});
  leader_turn();
  publish({"c"});
  sent.clear();
  const std::vector<publish_receipt> late = std::exchange(receipts, {});
  change_leader();
  publish({"d"});
  settle();
  receipts = late;
  sender_turn();
  CHECK(stored == texts{"a", "b", "c", "d"});
  CHECK(answers == texts{"a1}", "bad refused", "b2}", "c3}", "d4}"});
  CHECK(core.bytes() == 0);
}

TEST_CASE_METHOD(hold_bench, "held publishes: a copy outlasts the ends of its neighbours") {
  std::minstd_rand random(1);
  texts subjects, expected;
  for (int n = 1; n <= 300; ++n) {
    subjects.emplace_back(1 + random() % (n % 20 == 0 ? 20'000 : 600),
                          static_cast<char>('A' + n % 26));
    expected.push_back(subjects.back() + std::to_string(n) + "}");
    publish({subjects.back()});
    const std::size_t before = core.bytes();
    routing::message retracted;
    retracted.subject = subjects[random() % subjects.size()];
    core.retract(core.add(retracted, false, now));
    REQUIRE(core.bytes() == before);
    if (n % 70 == 40) leader_turn();
    if (n % 70 == 0) sender_turn(0ms);
  }
  sent.clear();
  settle();
  CHECK(stored == subjects);
  CHECK(answers == expected);
  CHECK(core.bytes() == 0);
}

TEST_CASE_METHOD(hold_bench, "held publishes: losses and disorder change no answer") {
  std::minstd_rand random(1);
  texts expected;
  for (int n = 1; n <= 500; ++n) {
    publish({std::to_string(n) + ':'});
    expected.push_back(std::to_string(n) + ':' + std::to_string(n) + '}');
    if (random() % 4 == 0) sent.push_back(sent.front());
    if (random() % 4 == 0) std::swap(sent.front(), sent.back());
    if (random() % 8 == 0) sent.pop_back();
    if (random() % 2 == 0) continue;
    leader_turn();
    if (random() % 8 == 0) receipts.clear();
    if (random() % 8 == 0) change_leader();
    sender_turn();
  }
  settle();
  CHECK(answers == expected);
  CHECK(stored.size() == 500);
  CHECK(log->take_entries().size() < 16);
}

TEST_CASE_METHOD(hold_bench, "held publishes: only a confirmation ends a stall") {
  publish({"a"});
  for (int turn = 0; turn < 39; ++turn)
    sender_turn(100ms, leader_interest::standby);
  CHECK(!core.is_stalled());
  sender_turn(100ms, leader_interest::standby);
  CHECK(answers == texts{"a no leader"});
  sent.clear();
  publish({"b"});
  CHECK(core.is_stalled());
  settle();
  CHECK(stored == texts{"b"});
  CHECK(!core.is_stalled());
  publish({"c"});
  sender_turn(10s); // the sender's own pause
  CHECK(!core.is_stalled());
}

TEST_CASE_METHOD(hold_bench, "held publishes: a slow route gets time and no repeats") {
  publish({"a"});
  sender_turn(5s);
  CHECK(answers.empty());
  leader_turn();
  publish({"b"});
  sender_turn(0s);
  CHECK(sent.size() == 1);
}

TEST_CASE_METHOD(hold_bench, "held publishes: one that was given up cannot follow a later one") {
  publish({"a"});
  const std::vector<packet> late = std::exchange(sent, {});
  sender_turn(4s, leader_interest::standby);
  publish({"b"});
  sent.push_back(late.front());
  settle();
  CHECK(answers == texts{"a no leader", "b1}"});
  CHECK(stored == texts{"b"});
}

TEST_CASE_METHOD(hold_bench, "held publishes: a table that has forgotten gets no repeat") {
  publish({"a"});
  leader_turn();
  receipts.clear();
  now += 1ms;
  SECTION("after a restart") { table.emplace(false, now); }
  SECTION("among too many senders") {
    for (std::uint64_t other = 100; other < 100 + sender_table::most_senders; ++other)
      table->accept({other, 1, 0, 1, 0}, now);
    CHECK(table->take_evicted() == std::vector<std::uint64_t>{7});
  }
  now += 1ms;
  publish({"b"});
  sender_turn();
  leader_turn();
  sender_turn();
  CHECK(answers == texts{"a lost"});
  CHECK(sent.front().subject == "b");
}

TEST_CASE_METHOD(hold_bench, "held publishes: a subject that does not arrive blocks no other") {
  publish({"gone", "a", "gone", "b", "denied", "c", "denied"});
  settle();
  CHECK(answers
        == texts{"gone unreachable", "a1}", "gone unreachable", "b2}", "denied unreachable", "c3}",
                 "denied unreachable"});
}

TEST_CASE_METHOD(hold_bench, "held publishes: a relay's receipt makes up for a lost one") {
  for (const char* subject : {"a", "b"}) {
    publish({subject});
    take(std::exchange(sent, {}).at(0));
    receipts = table->release_all(7);
  }
  sender_turn(0ms);
  CHECK(answers.size() == 2);
  CHECK(core.count() == 0);
}

TEST_CASE_METHOD(hold_bench, "held publishes: a failed write confirms nothing") {
  publish({"a", "b", "bad"});
  leader_turn(" failed");
  receipts.clear();
  settle();
  CHECK(answers == texts{"a failed", "b failed", "bad refused"});
}

TEST_CASE_METHOD(hold_bench, "held publishes: many outcomes take several receipts") {
  publish(texts(5000, "bad"));
  leader_turn();
  CHECK(receipts.size() == 3);
  sender_turn();
  CHECK(answers == texts(5000, "bad refused"));
}

} // namespace troupe::test::held
