// What a leader holds until its group has confirmed it.
#include <string>
#include <vector>

#include "actors/jetstream/replica/held_units.hpp"
#include "actors/jetstream/replica/replicated_log.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

using raft::log_index;
constexpr auto not_due = std::chrono::nanoseconds::max();

struct idle_files final : commit_log {
  held_answers& after_messages() override { return unused; }
  held_answers& after_consumers() override { return unused; }
  void touch_log(nanos) override {}
  void touch_readers(nanos) override {}
  void tie_log() override {}
  stream_seq committed() const override { return {}; }
  bool holds_output() const override { return false; }
  bool takes_deliveries() const override { return true; }
  bool is_log_full() const override { return false; }
  held_answers unused;
};

std::string subjects_of(const held_answers& answers) {
  std::string all;
  answers.for_each(
      [&](answer_kind, std::string_view to, std::string_view, std::string_view) { all += to; });
  return all;
}

struct held_output {
  void answer(std::string_view to, answer_kind kind = answer_kind::stored, std::size_t bytes = 1) {
    log.after_messages().add(kind, to, {}, std::string(bytes, 'x'));
  }
  void deliver(std::string_view to, std::size_t bytes = 1) {
    log.messages().add({output_kind::delivery, to, {}, {}, {}, std::string(bytes, 'x')}, pool);
  }
  void seal_entry(std::uint64_t index, std::chrono::nanoseconds now = 0s) {
    log.seal({log_index{index}, true, 0, stream_seq{index * 10}}, now);
  }
  /// The subjects of all that may leave.
  std::string released(std::uint64_t committed, std::uint64_t round = 0,
                       std::chrono::nanoseconds now = 0s) {
    std::string all;
    while (const auto turn = log.take_ready(log_index{committed}, round, now)) {
      all += subjects_of(turn->answers);
      turn->messages.for_each([&](const held_message& m) { all += m.to; });
    }
    return all;
  }

  buffer_pool pool;
  idle_files files;
  replicated_log log{files, stream_seq{7}};
};

commit_unit unit_numbered(std::uint64_t number) {
  commit_unit unit;
  unit.number = number;
  return unit;
}

} // namespace

TEST_CASE("held messages: a large payload lies whole in a block, a small one in none") {
  buffer_pool pool;
  held_messages held;
  const std::vector<std::size_t> sizes{10, 20'000, 20'000, 5, 70'000, 20'000, 600'000};
  for (std::size_t i = 0; i < sizes.size(); ++i)
    held.add({output_kind::delivery, "to", "reply", "subject", "head",
              std::string(sizes[i], static_cast<char>('a' + i))},
             pool);
  std::size_t i = 0;
  held.for_each([&](const held_message& m) {
    CHECK((m.to == "to" && m.reply == "reply" && m.subject == "subject" && m.headers == "head"));
    CHECK((m.body == std::string(sizes[i], static_cast<char>('a' + i))));
    CHECK((m.headers.data() + m.headers.size() == m.body.data()));
    REQUIRE((m.owner != nullptr) == (sizes[i++] > 10));
    if (m.owner != nullptr)
      CHECK((m.owner->data() <= m.headers.data()
             && m.body.data() + m.body.size() <= m.owner->data() + m.owner->capacity));
  });
  CHECK(i == sizes.size());
}

TEST_CASE("replicated log: the output of a turn leaves with the commit of its entry") {
  held_output f;
  f.answer("a");
  f.deliver("b");
  f.seal_entry(5);
  f.answer("c");
  f.seal_entry(6);
  CHECK(f.released(4).empty());
  CHECK(f.log.committed() == stream_seq{7});
  CHECK(f.released(5) == "ab");
  CHECK(f.log.committed() == stream_seq{50});
  CHECK(f.log.has_uncommitted_entries());
  CHECK(f.released(6) == "c");
  CHECK_FALSE(f.log.has_uncommitted_entries());
  CHECK(f.log.is_empty());
}

TEST_CASE("replicated log: an answer without an entry waits for a round and for earlier entries") {
  held_output f;
  f.deliver("a");
  CHECK_FALSE(f.log.needs_round());
  f.answer("b");
  CHECK(f.log.needs_round());
  f.log.seal({log_index{5}, false, 3, {}}, 0s);
  CHECK_FALSE(f.log.has_uncommitted_entries());
  f.answer("c");
  f.seal_entry(6);
  CHECK(f.released(4, 3).empty());
  CHECK(f.released(6, 2).empty()); // and the later turn does not overtake it
  CHECK(f.released(6, 3) == "bac");
}

TEST_CASE("replicated log: an entry without output counts as uncommitted, an idle turn does not") {
  held_output f;
  f.log.seal({log_index{5}, false, 0, {}}, 0s);
  CHECK(f.log.is_empty());
  f.seal_entry(6);
  CHECK(f.log.has_uncommitted_entries());
}

TEST_CASE("replicated log: plain acks wait 20 ms for an entry, unless output depends on them") {
  held_output f;
  f.log.touch_log(1s);
  f.log.touch_log(1010ms);
  f.log.seal({}, 1010ms);
  CHECK(f.log.next_due() == 1020ms);
  CHECK_FALSE(f.log.wants_consumer_entry(1019ms));
  CHECK(f.log.wants_consumer_entry(1020ms));
  SECTION("a double ack") { f.log.after_consumers().add(answer_kind::plain, "a", {}, {}); }
  SECTION("a delivery") { f.deliver("a"); }
  SECTION("a tie") { f.log.tie_log(); }
  CHECK(f.log.wants_consumer_entry(1010ms));
  f.seal_entry(1, 1010ms);
  CHECK(f.log.next_due() == not_due);
}

TEST_CASE("replicated log: a delay that ends without changes is not due again") {
  held_output f;
  f.log.touch_log(1s);
  f.log.seal({}, 1020ms);
  CHECK(f.log.next_due() == not_due);
}

TEST_CASE("replicated log: held deliveries and responses are bounded, PubAcks do not count") {
  constexpr std::size_t much = 4 << 20;
  held_output f;
  f.answer("a", answer_kind::stored, much);
  f.seal_entry(1);
  CHECK(f.log.takes_deliveries());
  SECTION("deliveries") {
    f.deliver("b", much);
    CHECK_FALSE(f.log.takes_deliveries());
  }
  SECTION("responses") { f.answer("b", answer_kind::only_if_committed, much); }
  f.seal_entry(2);
  CHECK(f.released(1) == "a");
  CHECK_FALSE(f.log.takes_deliveries());
  CHECK(f.released(2) == "b");
  CHECK(f.log.takes_deliveries());
  f.log.set_paused(true);
  CHECK_FALSE(f.log.takes_deliveries());
}

TEST_CASE("replicated log: a stall lasts from the last progress, not from the oldest turn") {
  held_output f;
  CHECK(f.log.stalled_since() == not_due);
  f.seal_entry(1, 1s);
  f.seal_entry(2, 2s);
  f.released(0, 0, 3s);
  CHECK(f.log.stalled_since() == 1s);
  f.released(1, 0, 4s);
  CHECK(f.log.stalled_since() == 4s);
  f.released(2, 0, 5s);
  CHECK(f.log.stalled_since() == not_due);
}

TEST_CASE("replicated log: the end of a leadership returns the answers and sends nothing") {
  held_output f;
  f.answer("a");
  f.deliver("b");
  f.seal_entry(1);
  f.answer("c");
  CHECK(subjects_of(f.log.give_up()) == "ac");
  CHECK(f.released(9, 9).empty());
  CHECK(f.log.committed() == stream_seq{7});
}

TEST_CASE("held units: a unit leaves once its entries are writable, and none overtakes") {
  held_units units;
  units.add(unit_numbered(1), log_index{5}, std::nullopt);
  units.add(unit_numbered(2), log_index{}, std::nullopt);
  CHECK_FALSE(units.take(log_index{4}));
  CHECK(units.take(log_index{5}).value_or(commit_unit{}).number == 1);
  CHECK_FALSE(units.is_empty());
  CHECK(units.take(log_index{5}).value_or(commit_unit{}).number == 2);
  CHECK(units.is_empty());
}

TEST_CASE("held units: only the end of its own unit makes a state durable") {
  held_units units;
  units.add(unit_numbered(1), log_index{4}, std::nullopt);
  units.add(unit_numbered(2), log_index{5}, durable_state{{log_index{5}, {}}, {}});
  CHECK_FALSE(units.on_written(1));
  CHECK(units.on_written(2).value_or(durable_state{}).at.index == log_index{5});
  CHECK_FALSE(units.on_written(2));
}
