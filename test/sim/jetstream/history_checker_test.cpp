#include "test/sim/jetstream/history_checker.hpp"

#include <string>

#include "test/catch.hpp"
#include "test/sim/jetstream/catalog_checker.hpp"

namespace troupe::test {
namespace {

/// Two messages of one subject, published at 10 and 20, each acknowledged 5 later.
stream_history two_messages() {
  stream_history h{.name = "s"};
  h.writes = {{"one", {"a", 10}}, {"two", {"a", 20}}};
  h.sightings = {{1, "a", "one", 15}, {2, "a", "two", 25}};
  h.remaining = {{1, "a"}, {2, "a"}};
  return h;
}

std::string verdict_on(const stream_history& history) {
  const std::string violation = check_history(history);
  return violation.substr(0, violation.find(':'));
}

} // namespace

TEST_CASE("history checker: a message stays until an order removes it", "[jetstream]") {
  stream_history h = two_messages();
  CHECK(verdict_on(h) == "");
  h.removals = {{1, 1, {30, 35}}};
  CHECK(verdict_on(h) == "a removed message is back");
  h.removals = {{1, 1, {30}}};
  CHECK(verdict_on(h) == "");
  h.remaining.erase(1);
  CHECK(verdict_on(h) == "");
  h.removals.clear();
  CHECK(verdict_on(h) == "a message was lost");
  h.most_per_subject = 2;
  CHECK(verdict_on(h) == "a message was lost");
  h.most_per_subject = 1;
  CHECK(verdict_on(h) == "");
}

TEST_CASE("history checker: a backup has what was confirmed before it", "[jetstream]") {
  stream_history h = two_messages();
  h.backups = {{{22, 40}, 0, {{1, {"a", "one"}}}}};
  CHECK(verdict_on(h) == "");
  h.backups[0].span.began = 30;
  CHECK(verdict_on(h) == "a backup lacks a message");
  h.backups[0].messages = {{2, {"a", "two"}}};
  CHECK(verdict_on(h) == "a backup lacks a message");
  h.most_per_subject = 1;
  CHECK(verdict_on(h) == "");
  h.backups = {{{18, 40}}}; // the key is overwritten meanwhile
  CHECK(verdict_on(h) == "a backup lacks a message");
  h.backups[0].messages = {{1, {"a", "two"}}};
  CHECK(verdict_on(h) == "a backup has a message that its stream never had");
  h.backups[0].messages = {{1, {"a", "one"}}};
  h.removals = {{1, 1, {16, 17}}};
  h.remaining.erase(1);
  CHECK(verdict_on(h) == "a backup has a removed message");
}

TEST_CASE("history checker: a sequence has one message, and a message one", "[jetstream]") {
  stream_history h = two_messages();
  h.sightings.push_back({1, "a", "two", 30});
  CHECK(verdict_on(h) == "a message has changed");
  h.remaining[3] = "a";
  h.sightings.back() = {3, "a", "three", 30};
  CHECK(verdict_on(h) == "a client saw a message that nobody had published");
  h.sightings.back() = {3, "a", "two", 30};
  CHECK(verdict_on(h) == "a message was stored twice");
  h.removals.push_back({2, 2, {25, 26}});
  h.remaining.erase(2);
  CHECK(verdict_on(h) == "a message was stored twice");
}

TEST_CASE("history checker: the publishes of one connection keep their order", "[jetstream]") {
  stream_history h = two_messages();
  h.sightings = {{1, "a", "two", 25}, {2, "a", "one", 30}};
  CHECK(verdict_on(h) == "");
  h.writes["one"].run = h.writes["two"].run = 10;
  CHECK(verdict_on(h) == "the publishes of one connection are out of order");
}

TEST_CASE("history checker: writes follow real time and their expectations", "[jetstream]") {
  stream_history h = two_messages();
  h.writes["two"].expected = 1;
  CHECK(verdict_on(h) == "");
  h.writes["two"].expected = 0;
  CHECK(verdict_on(h) == "a compare-and-set has overwritten another value");
  h.writes["two"].has_failed_compare = true;
  CHECK(verdict_on(h) == "a refused compare-and-set was stored");
  h = two_messages();
  std::swap(h.sightings[0].sequence, h.sightings[1].sequence);
  CHECK(verdict_on(h) == "a write is ordered before one that had ended when it began");
}

TEST_CASE("history checker: a read sees all that had ended when it began", "[jetstream]") {
  stream_history h = two_messages();
  h.last_reads = {{"a", 1, {24, 30}}};
  CHECK(verdict_on(h) == "");
  h.last_reads = {{"a", 1, {26, 30}}};
  CHECK(verdict_on(h) == "a read was stale");
  h.last_reads = {{"b", 2, {26, 30}}};
  CHECK(verdict_on(h) == "a read has named a message that was taken back");
  h.last_reads.clear();
  h.sequence_reads = {{2, false, {26, 30}}};
  CHECK(verdict_on(h) == "a read has missed a message");
  h.removals = {{2, 2, {27}}};
  CHECK(verdict_on(h) == "");
  h.sequence_reads.push_back({2, true, {31, 32}});
  CHECK(verdict_on(h) == "a read has found a removed message");
  h.has_one_replica = true;
  CHECK(verdict_on(h) == "");
}

TEST_CASE("history checker: acks hold, and only they empty a work queue", "[jetstream]") {
  stream_history h = two_messages();
  h.has_consumer = true;
  h.acks = {{1, {30, 35}}};
  CHECK(verdict_on(h) == "the consumer has passed over a message");
  h.acks.push_back({2, {30}});
  h.deliveries = {{1, {34, 40}}, {2, {50, 55}}};
  CHECK(verdict_on(h) == "");
  h.deliveries = {{1, {36, 40}}};
  CHECK(verdict_on(h) == "a confirmed ack was undone");
  h.deliveries.clear();
  h.is_work_queue = true;
  CHECK(verdict_on(h) == "a work queue has kept an acknowledged message");
  h.remaining.clear();
  CHECK(verdict_on(h) == "");
  h.acks.pop_back();
  CHECK(verdict_on(h) == "a message was lost");
}

TEST_CASE("catalog checker: answers follow the confirmed orders", "[jetstream]") {
  using enum catalog_history::action;
  const auto holds = [](std::vector<catalog_history::step> later) {
    later.insert(later.begin(), {create, 1, {1, 2}});
    return check_catalog({"s", later}).empty();
  };
  CHECK(holds({{leader_read, 1, {3, 4}}}));
  CHECK(!holds({{read, 0, {3, 4}}}));
  CHECK(!holds({{create, 2, {3, 4}}}));
  CHECK(!holds({{update, 2, {3, 4}}, {leader_read, 1, {5, 6}}}));
  CHECK(holds({{remove, 0, {3}}, {read, 1, {5, 6}}, {read, 0, {7, 8}}}));
  CHECK(!holds({{remove, 0, {3}}, {read, 0, {5, 6}}, {read, 1, {7, 8}}}));
  CHECK(holds({{remove, 0, {3, 4}}, {leader_read, 1, {5, 6}}}));
  CHECK(!holds({{remove, 0, {3, 4}}, {read, 1, {5, 6}}}));
}

} // namespace troupe::test
