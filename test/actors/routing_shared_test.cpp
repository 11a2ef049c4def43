// Shards that share their interest, and exist only where an account is used.
#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "actors/routing/shard_core.hpp"
#include "protocol/peer/publish_group.hpp"
#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::routing;

namespace {

using subject_list = std::vector<std::string>;

struct shared_table {
  void commit(reactor_index from, std::vector<interest_change> changes) const {
    const auto batch =
        std::make_shared<const interest_batch>(interest_batch{from, std::move(changes)});
    table->commit({&batch, 1});
  }
  shard_core shard(reactor_index r) const { return {r, shard_options{.shared = table}}; }

  std::shared_ptr<shared_interest> table = std::make_shared<shared_interest>(7);
};

struct sixteen_reactors : troupe::test::still_reactors {
  sixteen_reactors() : still_reactors(16) {}

  void subscribe(unsigned r, std::string_view subject, std::string_view queue = {}) {
    on(r, [&] { shard(r).subscribe_private(&taker, subject, queue, "1"); });
  }
  void publish(unsigned r, std::string_view subject) {
    message m;
    m.subject = subject;
    on(r, [&] { shard(r).publish(m, nullptr); });
  }
  std::vector<unsigned> with_work() {
    std::vector<unsigned> all;
    for (unsigned r = 0; r < drivers.size(); ++r)
      if (at(r).has_work()) all.push_back(r);
    return all;
  }
  void use_all() {
    for (unsigned r = 0; r < drivers.size(); ++r)
      on(r, [&] { shard(r); });
    turn_all();
  }

  troupe::test::taking_subscriber taker;
};

struct stamp_reader final : subscriber {
  bool deliver(subscription&, const message& m) override {
    if (m.subject == "a") is_stamped.push_back(shard->stamp().number != 0);
    return true;
  }
  void expired(subscription&) override {}
  client_id id() const override { return client_id{2}; }

  const shard_actor* shard = nullptr;
  std::vector<bool> is_stamped;
};

} // namespace

TEST_CASE("shared interest: a reader sees each commit whole, and at once", "[routing][shared]") {
  constexpr uint32_t commits = 3000;
  const shared_table all;
  all.commit(9, {{"orders.*", "0", 1}});
  std::atomic<uint32_t> confirmed{0};
  std::atomic<unsigned> wrong{0};
  const auto read = [&](reactor_index r) {
    shard_core shard = all.shard(r);
    for (uint32_t known = 0, n = 0; known < commits; ++n) {
      known = confirmed;
      const match_result& found = shard.match("orders." + std::to_string(n % 3));
      if (found.queues.size() != 1 || std::stoul(std::string(found.queues[0].name)) < known)
        ++wrong;
      if (n % 16 == 0) std::this_thread::yield();
    }
  };
  {
    const std::jthread one(read, 0), other(read, 1);
    for (uint32_t n = 1; n <= commits; confirmed = n++)
      all.commit(9, {{"orders.*", std::to_string(n - 1), 0}, {"orders.*", std::to_string(n), 1}});
  }
  CHECK(wrong == 0);
}

TEST_CASE("shared interest: a writer waits for a view, and no reader for it", "[routing][shared]") {
  const shared_table all;
  shard_core other = all.shard(1);
  std::atomic<bool> has_returned{false};
  std::jthread writer;
  const shared_interest::view held(*all.table, all.table->add_reader());
  writer = std::jthread([&] {
    all.commit(2, {{"a", "", 1}});
    has_returned = true;
  });
  while (all.table->version() == held.version())
    std::this_thread::yield();
  CHECK(other.has_interest("a"));
  for (int turn = 0; turn < 200 && !has_returned; ++turn)
    std::this_thread::yield();
  CHECK(!has_returned);
  CHECK(held->changes == 0);
}

TEST_CASE("shared interest: no writer waits while a reader builds its result",
          "[routing][shared]") {
  const shared_table all;
  shard_core shard = all.shard(0);
  all.commit(1, {{"a", "workers", 2}});
  std::future<void> writer;
  shard.on_first_match([&] { // between the walk of the table and the result
    writer = std::async(std::launch::async,
                        [&] { all.commit(1, {{"a", "workers", 0}, {"a", "another", 5}}); });
    CHECK(writer.wait_for(std::chrono::seconds{30}) == std::future_status::ready);
  });
  const match_result& found = shard.match("a");
  REQUIRE(found.queues.size() == 1);
  CHECK((found.queues[0].name == "workers" && found.queues[0].total_weight == 2));
  writer.get();
  CHECK(shard.match("a").queues[0].name == "another");
}

TEST_CASE("shared interest: a publish is stamped as soon as it finds its stream",
          "[routing][shared]") {
  stamp_reader leader;
  sixteen_reactors n;
  n.use_all();
  leader.shard = &n.shard(3);
  const std::string group = publish_group(1);
  const auto join = [&](std::string_view subject) {
    n.on(3, [&] { n.shard(3).subscribe_private(&leader, subject, group, "1"); });
    n.turn(3);
  };
  std::vector<bool> expected{true};
  join("a");
  if (GENERATE(false, true)) { // the sender knows the group without stamps
    n.publish(5, "a");
    expected = {false, true};
  }
  join(publish_probe_subject(group));
  n.publish(5, "a"); // before the message about that change
  n.turn_all();
  CHECK(leader.is_stamped == expected);
}

TEST_CASE("shared interest: stamps end with the probe subject, also beside an end group",
          "[routing][shared]") {
  stamp_reader leader;
  sixteen_reactors n;
  n.use_all();
  leader.shard = &n.shard(3);
  const std::string group = publish_group(1), probe = publish_probe_subject(group);
  const auto join = [&](std::string_view subject, std::string_view queue) {
    subscription* made = nullptr;
    n.on(3, [&] { made = n.shard(3).subscribe_private(&leader, subject, queue, "1"); });
    n.turn_all();
    return made;
  };
  join("a", group);
  n.publish(5, "a");
  for (subscription* one : {join(probe, group), join(probe, end_group_of(group))}) {
    n.on(3, [&] { n.shard(3).unsubscribe(one); });
    n.turn_all();
  }
  n.publish(5, "a");
  n.turn_all();
  CHECK(leader.is_stamped == std::vector<bool>{false, false});
}

TEST_CASE("gates: a request wakes no other reactor, unless a subscriber there may want it",
          "[routing][shared]") {
  troupe::test::taking_subscriber gate;
  sixteen_reactors n;
  for (unsigned r = 0; r < 16; ++r)
    n.on(r, [&] { n.shard(r).subscribe_gate(&gate, "$JS.API.*", {}, "1"); });
  n.subscribe(6, "$JS.API.CONSUMER.MSG.NEXT.S.C");
  n.subscribe(6, "$JS.EVENT.>");
  n.turn_all();
  const auto woken = [&] {
    message m;
    m.subject = "$JS.API.INFO";
    m.producer.reactor = 5;
    n.on(5, [&] { n.shard(5).publish(m, nullptr); });
    n.turn(5);
    const std::vector<unsigned> all = n.with_work();
    n.turn_all();
    return all;
  };
  CHECK(woken().empty());
  CHECK(gate.got.size() == 1);
  n.subscribe(7, GENERATE(">", "*.API.INFO", "$JS.>", "$JS.*.*", "$JS.API.>", "$JS.API.INFO"));
  n.turn_all();
  CHECK(woken() == std::vector<unsigned>{7});
  CHECK(n.taker.got == subject_list{"$JS.API.INFO"});
}

TEST_CASE("shared interest: a change voids only its results, unless it is long ago",
          "[routing][shared]") {
  const shared_table all;
  shard_core shard = all.shard(0);
  const auto hits_of_a_round = [&] {
    const uint64_t before = shard.counts().cache_hits;
    for (int n = 0; n < 20; ++n)
      shard.match("kept." + std::to_string(n));
    return shard.counts().cache_hits - before;
  };
  for (int round = 0; round < 10; ++round)
    hits_of_a_round();
  const uint64_t hits = hits_of_a_round();
  REQUIRE(hits > 15);
  all.commit(1, {{"other", "", 1}, {"kept.3", "", 1}});
  CHECK(hits_of_a_round() == hits - 1);
  CHECK(shard.match("kept.3").remote_plain == place_bit(1));
  all.commit(2, {{"kept.4", "", 1}});
  for (size_t n = 0; n < shared_interest::max_recent_changes; ++n)
    all.commit(1, {{"other." + std::to_string(n), "", 1}});
  CHECK(shard.match("kept.4").remote_plain == place_bit(2));
}

TEST_CASE("shared interest: inboxes share a result until a filter tells them apart",
          "[routing][shared]") {
  const shared_table all;
  shard_core shard = all.shard(0);
  all.commit(1, {{"_INBOX.c.*", "", 1}});
  CHECK(shard.match("_INBOX.c.1").remote_plain == place_bit(1));
  CHECK(shard.match("_INBOX.c.2").remote_plain == place_bit(1));
  CHECK(shard.counts().cache_hits == 1);
  all.commit(2, {{"_INBOX.c.3", "", 1}});
  CHECK(shard.match("_INBOX.c.3").remote_plain == (place_bit(1) | place_bit(2)));
  shard.subscribe(nullptr, "_INBOX.c.4", {}, "1"); // not announced yet
  CHECK(shard.match("_INBOX.c.4").plain.size() == 1);
  CHECK(shard.match("_INBOX.c.5").plain.empty());
}

TEST_CASE("shared interest: a SUB wakes only a reactor that watches it", "[routing][shared]") {
  sixteen_reactors n;
  n.use_all();
  std::vector<bool> told;
  n.on(7, [&] {
    n.shard(7).core().register_notification("b", {}, [&](bool is) { told.push_back(is); });
  });
  n.publish(5, "a"); // caches that nobody wants it
  n.subscribe(3, "a");
  n.turn(3);
  CHECK(n.with_work().empty());
  CHECK(n.shard(5).core().usage().nodes == 0);
  n.publish(5, "a");
  n.turn_all();
  CHECK(n.taker.got == subject_list{"a"});
  n.subscribe(3, "b");
  n.turn(3);
  CHECK(n.with_work() == std::vector<unsigned>{7});
  n.turn_all();
  CHECK(told == std::vector<bool>{false, true});
}

TEST_CASE("shards on demand: a late shard knows all, and ends with the others",
          "[routing][shared]") {
  sixteen_reactors n;
  const account_ptr in = n.accounts->get("$G");
  const auto first = static_cast<reactor_index>((in->home() + 1) % 16);
  const auto late = static_cast<reactor_index>((in->home() + 2) % 16);
  n.subscribe(first, "a");
  const std::string group = publish_group(1);
  n.subscribe(first, publish_probe_subject(group), group);
  n.turn_all();
  CHECK(in->peers()->reactors() == (place_bit(in->home()) | place_bit(first)));
  n.publish(late, "a");
  n.turn_all();
  CHECK(n.taker.got == subject_list{"a"});
  CHECK(n.shard(late).core().size() == 1); // for the receipts of that stream
  CHECK(n.shard(late).links() == in->links());
  int ended = 0;
  n.shard(late).attach_functor([&] { ++ended; });
  n.accounts->end();
  n.turn_all();
  n.shard((late + 1U) % 16).attach_functor([&] { ++ended; });
  n.turn_all();
  CHECK(ended == 2);
}

TEST_CASE("idle cache: is one with fewer matches than results, and can be freed",
          "[routing][cache]") {
  shard_core shard(0);
  int wakes = 0;
  shard.on_first_match([&] { ++wakes; });
  shard.subscribe(nullptr, "*", {}, "1");
  shard.subscribe(nullptr, "once", "group", "2");
  shard.match("once");
  for (int n = 0; n < 3000; ++n)
    shard.match(std::to_string(n % 500));
  CHECK(!shard.is_cache_idle());
  for (int n = 0; n < 10; ++n)
    shard.match("1");
  CHECK(shard.is_cache_idle());
  shard.free_cache();
  CHECK(shard.cache_bytes() == 0);
  CHECK(wakes == 1);
  CHECK(shard.match("once").queues.size() == 1);
  CHECK(shard.match("1").plain.size() == 1);
  CHECK(wakes == 2);
  CHECK(!shard.is_cache_idle());
}
