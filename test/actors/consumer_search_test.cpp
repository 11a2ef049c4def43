// Consumers of large streams: bounded steps, and counts that follow changes between the steps.
#include <array>
#include <map>
#include <random>
#include <set>

#include "actors/jetstream/consumer/consumer_api.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/store_probe.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::test;

namespace {

struct search_bench : stream_port, consumer_listener, delivery_sink {
  explicit search_bench(retention_policy retention = retention_policy::limits)
      : f([&](stream_config& c) { c.retention = retention, c.max_consumers = 5000; }) {
    set.emplace(*f.core, nullptr, consumer_settings{"S", "", "hash"}, *this, *this);
  }

  bool has_interest(std::string_view) const override { return true; }
  void post(notice what) override { notices.push_back(std::move(what)); }
  void on_added(consumer_core&) override {}
  void on_updated(consumer_core&) override {}
  void on_removed(consumer_core&) override {}
  bool send(const delivery& what) override {
    const ack_subject about = *parse_ack_subject(what.reply);
    got.emplace_back(about.stream_seq, about.pending);
    return true;
  }

  storage::stream_store& store() { return f.core->store(); }
  uint64_t steps() { return store().steps(); }
  uint64_t publish(const std::string& subject) {
    const stream_seq seq = store().append(subject, {}, "x", f.now);
    set->set_committed(seq);
    return value(seq);
  }
  void fill(int subjects) {
    for (int i = 0; i < subjects; ++i)
      publish("k." + std::to_string(i * 7919 % subjects) + ".new");
  }
  /// Calls `between` after each step but the last.
  std::string call(
      const std::string& subject, const std::string& body,
      const std::function<void()>& between = [] {}) {
    const std::string whole = "$JS.API.CONSUMER." + subject;
    for (consumer_progress progress;; between()) {
      const uint64_t before = steps();
      const consumer_answer said = serve_consumer_call(
          {parse_api_subject(whole), {}, body, f.facts, limits, f.now, progress}, *set);
      REQUIRE(steps() - before < 3 * items_per_step);
      if (said.step.what == request_step::outcome::done) return said.body;
    }
  }
  std::string create(
      const std::string& name, const std::string& fields,
      const std::function<void()>& between = [] {}) {
    return call("CREATE.S." + name,
                R"({"stream_name":"S","config":{"ack_policy":"explicit",)" + fields + "}}",
                between);
  }
  /// Sequence and pending count of each delivery.
  std::vector<std::pair<uint64_t, uint64_t>> pull(consumer_core& from, int batch) {
    from.on_pull("inbox", R"({"no_wait":true,"batch":)" + std::to_string(batch) + "}", f.now);
    for (int64_t budget = INT64_MAX;
         from.deliver(*this, budget, f.now).what != delivery_step::outcome::waits;)
      budget = INT64_MAX;
    return std::exchange(got, {});
  }

  stream_fixture f;
  consumer_limits limits;
  std::optional<consumer_set> set;
  std::vector<notice> notices;
  std::vector<std::pair<uint64_t, uint64_t>> got;
};

/// Makes one random change, and keeps the messages that the consumer has left.
struct cursor_model {
  void append() {
    const std::string subject =
        "k." + std::to_string(random() % subjects) + ".x" + std::to_string(random() % 3);
    const uint64_t seq = b.publish(subject);
    if (filters.matches(subject)) left.insert(seq);
  }
  void change() {
    const storage::store_state all = b.store().totals();
    const uint64_t draw = random() % 20;
    if (draw == 0) {
      const uint64_t front = std::min(value(all.first) + random() % 400, value(all.last) + 1);
      b.store().remove_before(stream_seq{front}).value();
      left.erase(left.begin(), left.lower_bound(front));
    } else if (draw < 3) {
      (void)b.store().settle(random() % 300);
    } else if (draw < 8) {
      const stream_seq some = all.first + random() % (all.last + 2 - all.first);
      if (b.store().remove(some)) left.erase(value(some));
    } else {
      for (uint64_t n = draw == 8 ? 150 : 1; n > 0; --n)
        append();
    }
  }

  search_bench& b;
  storage::subject_filters filters;
  std::mt19937 random;
  uint64_t subjects;
  std::set<uint64_t> left{};
};

} // namespace

TEST_CASE("consumer search: counts hold beside changes, and are 0 at the last message") {
  const std::vector<std::vector<std::string>> filters{
      {}, {"k.1.x0"}, {"k.*.x1"}, {"k.1.*", "*.*.x2"}, {"k.0.x0", "k.1.x1"}};
  int too_high = 0;
  for (int seed = 0; seed < std::max(10, troupe::test::rounds(20)); ++seed) {
    CAPTURE(seed);
    search_bench b;
    cursor_model model{b, storage::subject_filters{filters[seed % filters.size()]},
                       std::mt19937(seed), seed % 2 == 0 ? 2U : 300U};
    for (int i = 0; i < 800; ++i)
      model.append();
    consumer_config config;
    config.filter_subjects = filters[seed % filters.size()];
    config.ack = ack_policy::none;
    config.max_waiting = 10;
    consumer_core& c = b.set->create("C", config, stream_seq{200});
    model.left.erase(model.left.begin(), model.left.lower_bound(200));
    for (int step = 0; step < 300; ++step) {
      model.change();
      if (!c.cursor().prepare(40).is_done) continue;
      REQUIRE(c.cursor().remaining() >= model.left.size());
      if (!c.may_count_removed()) REQUIRE(c.cursor().remaining() == model.left.size());
      too_high += c.cursor().remaining() > model.left.size() ? 1 : 0;
      if (step % 3 != 0) continue;
      const size_t batch = step % 30 == 0 ? 1000 : 2, wanted = std::min(batch, model.left.size());
      const auto got = b.pull(c, static_cast<int>(batch));
      REQUIRE(got.size() == wanted);
      for (const auto& [seq, pending] : got) {
        REQUIRE(seq == model.left.extract(model.left.begin()).value());
        REQUIRE((pending == 0) == model.left.empty());
      }
    }
  }
  CHECK(too_high > 0);
}

TEST_CASE("consumer search: a removal from the front costs the same with consumers behind") {
  const auto cost_with = [](int consumers) {
    search_bench b;
    b.fill(6000);
    for (int n = 0; n < consumers; ++n)
      b.create("C" + std::to_string(n), R"("filter_subject":"k.*.new")");
    const uint64_t before = b.steps();
    for (uint64_t front = 1501; front <= 4501; front += 1500)
      b.store().remove_before(stream_seq{front}).value();
    const uint64_t cost = b.steps() - before;
    if (consumers > 0) CHECK(has(b.call("INFO.S.C0", ""), R"("num_pending":1500)"));
    return cost;
  };
  CHECK(cost_with(3) == cost_with(0));
}

TEST_CASE("consumer search: pending messages end with the front, however it is reported") {
  search_bench b;
  b.fill(300);
  b.create("C", R"("filter_subject":"k.*.new")");
  b.pull(*b.set->find("C"), 300);
  const uint64_t front = GENERATE(10, 200, 301);
  b.notices.clear();
  b.store().remove_before(stream_seq{front}).value();
  CHECK(has(b.call("INFO.S.C", ""), R"("num_ack_pending":)" + std::to_string(301 - front) + ","));
  CHECK(b.notices.size() == front - 1);
}

TEST_CASE("consumer search: a watcher begins in steps, and misses no key that changes meanwhile") {
  search_bench b;
  b.fill(5000);
  b.fill(5000);
  int pauses = 0;
  const std::string answer = b.create(
      "C", R"("filter_subject":"k.>","deliver_policy":"last_per_subject","max_ack_pending":-1)",
      [&] { b.publish("k." + std::to_string(++pauses * 997 % 5000) + ".new"); });
  CHECK(pauses > 3);
  const auto got = b.pull(*b.set->find("C"), 10'000);
  CHECK(has(answer, R"("num_pending":)" + std::to_string(got.size())));
  CHECK(got.size() <= 5000U + pauses);
  CHECK(std::ranges::is_sorted(got));
  const std::map<uint64_t, uint64_t> by_sequence(got.begin(), got.end());
  int missing = 0;
  for (int i = 0; i < 5000; ++i)
    missing += !by_sequence.contains(value(*b.store().last("k." + std::to_string(i) + ".new")));
  CHECK(missing == 0);
  CHECK(has(b.create("L", R"("filter_subject":"k.*.new","deliver_policy":"last")"),
            R"("num_pending":1,)"));
}

TEST_CASE("consumer search: a watcher gets the first keys that come while it begins") {
  search_bench b;
  b.fill(5000);
  std::vector<std::pair<uint64_t, uint64_t>> expected;
  b.create("C", R"("filter_subject":"k.*.failed","deliver_policy":"last_per_subject")", [&] {
    if (expected.empty()) expected = {{b.publish("k.0.failed"), 1}, {b.publish("k.9.failed"), 0}};
  });
  REQUIRE(expected.size() == 2);
  CHECK(b.pull(*b.set->find("C"), 10) == expected);
}

TEST_CASE("consumer search: the count of a removed damaged message ends with it") {
  search_bench b;
  for (const char* subject : {"a.1", "a.2", "b"})
    b.publish(subject);
  b.create("C", R"("filter_subject":"a.*")");
  REQUIRE(b.store().commit_here());
  const auto in = index_of(b.store()).find(stream_seq{2});
  b.f.files.flip("/s/1.seg", 8 * (in.in->index.offset(in.slot) + in.in->index.size(in.slot) - 1));
  b.store().rest();
  b.f.files.is_cached = true;
  REQUIRE(b.store().read(stream_seq{2}).error().code == errc::malformed);
  REQUIRE(b.store().remove(stream_seq{2}));
  CHECK(has(b.call("INFO.S.C", ""), R"("num_pending":1,)"));
}

TEST_CASE("stream search: a batch is counted while earlier messages of its subject go") {
  search_bench b;
  for (int i = 0; i < 6000; ++i)
    b.publish("a");
  b.publish("b");
  const bool is_settling = GENERATE(false, true);
  if (is_settling) b.store().remove_before(stream_seq{5000}).value();
  const auto answers =
      b.f.ask(api_call::direct_get, R"({"next_by_subj":"a","seq":5991,"batch":2})", [&] {
        if (is_settling) (void)b.store().settle(1000);
        else b.store().remove_before(b.store().totals().first + 20).value();
      });
  CHECK(has(answers.back(), "Nats-Num-Pending: 8\r\nNats-Last-Sequence: 5992\r\n"));
}

TEST_CASE("stream search: a get ends although each newest message goes before it is sent") {
  search_bench b;
  b.fill(5000);
  stream_seq job{b.publish("k.0.job")};
  int pauses = 0;
  const auto answers = b.f.ask(api_call::direct_get, R"({"last_by_subj":"k.*.*"})", [&] {
    REQUIRE(++pauses < 20);
    REQUIRE(b.store().remove(job));
    job = stream_seq{b.publish("k.0.job" + std::to_string(pauses))};
  });
  CHECK(has(answers.at(0), "Nats-Sequence: " + std::to_string(value(job))));
}

TEST_CASE("stream search: the rollup of the only subject does not visit its messages") {
  search_bench b;
  for (int i = 0; i < 6000; ++i)
    b.publish("a");
  b.create("C", R"("filter_subject":"a")");
  const uint64_t before = b.steps();
  b.f.intake->publish({"a", "r", b.f.block("Nats-Rollup: sub"), "all"}, b.f.now, b.f.out);
  CHECK(b.steps() - before < 1000);
  CHECK(b.store().totals().first == stream_seq{6001});
  CHECK(has(b.call("INFO.S.C", ""), R"("num_pending":1,)"));
}

TEST_CASE("consumer search: a work queue compares a new consumer only with those nearby") {
  search_bench b(retention_policy::workqueue);
  for (int n = 0; n < 20; ++n)
    b.create("C" + std::to_string(n), R"("filter_subject":"k.*.)" + std::to_string(n) + "\"");
  CHECK(b.set->colliding({"k.eu.7"}).size() == 1);
  for (const char* taken : {"k.eu.7", "*.*.7", "k.>", ">", "k.*.*"})
    CHECK(b.f.code_of(b.create("X", R"("filter_subject":")" + std::string(taken) + "\"")) == 10100);
  CHECK(b.f.code_of(b.create("X", R"("description":"all")")) == 10099);
  CHECK(b.f.code_of(b.create("X", R"("filter_subject":"k.*")")) == 0);
  b.limits.account.max_consumers = 21;
  CHECK(b.f.code_of(b.create("Y", R"("filter_subject":"y")")) == 10026);
  b.set->remove("X");
  CHECK(b.f.code_of(b.create("Y", R"("filter_subject":"y")")) == 0);
}

TEST_CASE("consumer search: a work queue confirms an ack only together with its removal") {
  search_bench b(retention_policy::workqueue);
  b.fill(100);
  b.create("C", R"("description":"all")");
  consumer_core& worker = *b.set->find("C");
  REQUIRE(b.pull(worker, 100).size() == 100);
  REQUIRE(b.store().commit_here());
  int postponed = 0;
  for (uint64_t seq = 1; seq <= 100; ++seq) {
    const std::string subject = "$JS.ACK.S.C.1." + std::to_string(seq) + ".1.1.0";
    b.store().rest(); // now and then the next read has to wait
    while (worker.on_ack(subject, "reply", "", b.f.now) == ack_outcome::needs_read)
      ++postponed;
    REQUIRE_FALSE(b.store().contains(stream_seq{seq}));
  }
  CHECK(postponed > 0);
}

TEST_CASE("filter index: it agrees with a test of each filter, in a few steps") {
  std::mt19937 random(1);
  const auto some = [&](bool is_filter) {
    const std::array<const char*, 5> tokens{"a", "b", "*", "*x", ">"};
    std::string text;
    for (auto n = 1 + random() % 3; n > 0; --n)
      text.append(tokens[random() % (is_filter && n > 1 ? 4 : 5)]).append(n > 1 ? "." : "");
    return text;
  };
  filter_index<std::string> index;
  std::array<std::string, 12> filters;
  for (int step = 0; step < 500; ++step) {
    std::string& changed = filters[random() % filters.size()];
    if (!changed.empty()) index.remove({changed}, &changed);
    index.add({changed = some(true)}, &changed);
    const std::string subject = some(false), filter = some(true);
    const auto matching = index.match(subject), colliding = index.colliding(filter);
    for (const std::string& one : filters) {
      CAPTURE(subject, filter, one);
      REQUIRE(std::ranges::count(matching, &one) == (!one.empty() && matches_filter(subject, one)));
      if (!one.empty() && subjects_collide(filter, one))
        REQUIRE(std::ranges::count(colliding, &one) == 1);
    }
  }
  filter_index<std::string> wide;
  for (int n = 0; n < 1000; ++n)
    wide.add({"orders.*." + std::to_string(n)}, filters.data());
  CHECK(wide.match("orders.eu.7").size() == 1);
  CHECK(wide.steps() == 3);
}

TEST_CASE("consumer calls: a large create and a large list take steps, and see changes between") {
  search_bench b(retention_policy::workqueue);
  const auto filters = [](const std::string& name) {
    std::string list = R"("filter_subjects":[)";
    for (int n = 0; n < 4000; ++n)
      list.append("\"k.").append(name).append(".").append(std::to_string(n)).append("\",");
    list.back() = ']';
    return list;
  };
  b.publish("k.a.7");
  b.publish("k.z.7");
  int pauses = 0;
  CHECK(b.create("a", filters("a"), [&] { ++pauses; }).find(R"("num_pending":1,)")
        != std::string::npos);
  CHECK(pauses >= 4);
  pauses = 0;
  const std::string refusal = b.create("b", filters("b"), [&] {
    if (++pauses == 3) b.create("c", R"("filter_subject":"k.b.7")");
  });
  CHECK(refusal.find("10100") != std::string::npos);
  b.create("d", filters("d"));
  const std::string page = b.call("LIST.S", "", [&] { b.set->remove("c"); });
  CHECK(page.find(R"("name":"a")") != std::string::npos);
  CHECK(page.find(R"("name":"c")") == std::string::npos);
  CHECK(page.find(R"("name":"d")") != std::string::npos);
}

namespace {

/// Returns the number of steps.
int clean_all(search_bench& b) {
  int steps = 1;
  while (!b.f.follow(b.set->clean()))
    ++steps;
  return steps;
}

} // namespace

TEST_CASE("interest sweep: a consumer that comes and goes costs nothing for the backlog") {
  const int subjects = GENERATE(10, 20'000);
  const std::string backlog = GENERATE(R"("filter_subject":"k.>")", R"("max_waiting":1)");
  search_bench b(retention_policy::interest);
  b.create("w", backlog);
  for (int i = 0; i < 20'000; ++i)
    b.publish("k." + std::to_string(i % subjects));
  REQUIRE(b.pull(*b.set->find("w"), 100).size() == 100);
  b.create("visitor", subjects == 10 ? R"("max_waiting":1)" : R"("filter_subject":"k.*")");
  REQUIRE(b.set->remove("visitor"));
  CHECK(clean_all(b) == 1);
  CHECK(b.f.messages() == 20'000);
}

TEST_CASE("interest sweep: a published wildcard does not stand for other subjects") {
  const std::string odd = GENERATE("k.*", "k.>");
  search_bench b(retention_policy::interest);
  b.create("w", R"("filter_subject":"k.a")");
  b.create("all", R"("filter_subject":"k.>")");
  for (int i = 0; i < 3; ++i)
    for (const char* subject : {odd.c_str(), "k.a", "k.b"})
      b.publish(subject);
  REQUIRE(b.set->remove("all"));
  clean_all(b);
  CHECK(b.f.messages() == 3);
  CHECK(b.pull(*b.set->find("w"), 10).size() == 3);
}

TEST_CASE("interest sweep: an acked message goes from behind a pending one") {
  search_bench b(retention_policy::interest);
  b.create("C", R"("filter_subject":"k.>")");
  b.create("visitor", R"("filter_subject":"k.*")");
  for (int i = 0; i < 3; ++i)
    b.publish("k.a");
  consumer_core& worker = *b.set->find("C");
  REQUIRE(b.pull(worker, 2).size() == 2);
  REQUIRE(worker.on_ack("$JS.ACK.S.C.1.2.2.1.0", "reply", "", b.f.now) != ack_outcome::needs_read);
  REQUIRE(b.f.messages() == 3);
  REQUIRE(b.set->remove("visitor"));
  clean_all(b);
  CHECK_FALSE(b.store().contains(stream_seq{2}));
  CHECK(b.f.messages() == 2);
}

TEST_CASE("interest sweep: just the messages stay that a consumer needs") {
  const std::array<std::string, 6> filters{">", "k.>", "k.0.*", "k.1.*", "k.*.7", "k.2.3"};
  for (int seed = 0; seed < std::max(10, troupe::test::rounds(20)); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(static_cast<unsigned>(seed));
    search_bench b(retention_policy::interest);
    std::map<stream_seq, std::string> messages;
    const auto is_unneeded = [&b](const auto& message) {
      return std::ranges::none_of(b.set->all(), [&](const auto& one) {
        return one.second.cursor().matches(message.second)
               && one.second.needs(message.first, message.second);
      });
    };
    for (int round = 0; round < 40; ++round) {
      const std::string name = "c" + std::to_string(random() % 5);
      if (consumer_core* const one = b.set->find(name); one == nullptr)
        b.create(name, R"("filter_subject":")" + filters[random() % filters.size()] + '"');
      else if (random() % 3 == 0) b.set->remove(name);
      else if (random() % 2 == 0) b.pull(*one, 20);
      else b.set->reset(*one, std::min(one->cursor().position() + 20, b.store().marks().next));
      if (round % 3 == 0)
        for (int n = 0; n < 500; ++n) {
          const std::string subject = "k." + std::to_string(random() % 3) + "."
                                      + std::to_string(random() % (seed % 2 == 0 ? 8 : 2000));
          if (!b.set->takers_of(subject).empty())
            messages.emplace(stream_seq{b.publish(subject)}, subject);
        }
      // The next change may meet a sweep that is under way.
      if (random() % 2 == 0) {
        b.f.follow(b.set->clean());
        std::erase_if(messages, [&](const auto& message) {
          return !b.store().contains(message.first) && is_unneeded(message);
        });
        continue;
      }
      clean_all(b);
      std::erase_if(messages, is_unneeded);
      REQUIRE(b.f.messages() == messages.size());
      REQUIRE(std::ranges::all_of(
          messages, [&](const auto& message) { return b.store().contains(message.first); }));
    }
  }
}
