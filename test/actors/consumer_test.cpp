// Consumers under virtual time, on a store in memory.
#include <map>
#include <random>
#include <set>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/consumer/consumer_set.hpp"
#include "actors/jetstream/consumer/delivery_share.hpp"
#include "actors/jetstream/source/source_set.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/consumer_rules.hpp"
#include "test/actors/fixtures/consumer_bench.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace std::chrono_literals;

namespace {

using numbers = std::vector<uint64_t>;

} // namespace

TEST_CASE_METHOD(consumer_bench,
                 "consumer: redeliveries follow the back-off, also over a restart") {
  consumer_config config;
  config.backoff = {1min, 24h};
  config.max_deliver = 3;
  create(config);
  publish();
  CHECK(pull("9") == numbers{1});
  CHECK(sleeps() == 1min);
  CHECK(after(59s).empty());
  answer(1, "+WPI");
  CHECK(after(59s).empty());
  CHECK(after(1s) == numbers{1});
  reopen();
  CHECK(pull("9").empty());
  CHECK(after(24h - 1ns).empty());
  CHECK(after(1ns) == numbers{1});
  CHECK(after(24h).empty());
  CHECK(c().next_deadline(now) == never);
  reopen();
  CHECK(c().ack_floor() == stream_seq{1});
  CHECK(c().needs(stream_seq{1}, "a"));
}

TEST_CASE_METHOD(consumer_bench, "consumer: a late ack takes back the redelivery") {
  consumer_config config;
  config.ack_wait = 1s;
  create(config);
  publish(), publish();
  pull("2");
  after(1h);
  answer(1, "");
  CHECK(pull("2") == numbers{2});
}

TEST_CASE_METHOD(consumer_bench, "consumer: an ack for another domain's message does not count") {
  now = 1'700'000'000'000'000'000;
  create();
  publish(), publish(), publish();
  pull("3");
  const auto left_after = [&](uint64_t seq, int64_t stored_at, ack_path path = ack_path::by_leaf) {
    c().on_ack("$JS.ACK.S.C.1." + std::to_string(seq) + ".1." + std::to_string(stored_at) + ".0",
               {}, "", now, path);
    return c().info(now).num_ack_pending;
  };
  SECTION("while it runs") {}
  SECTION("after a restart") { reopen(); }
  CHECK(left_after(1, now + 1) == 3);
  CHECK(left_after(1, now) == 2);
  CHECK(left_after(2, 0) == 1);
  CHECK(left_after(3, now + 1, ack_path::closed) == 0);
}

TEST_CASE_METHOD(consumer_bench, "consumer: an ack that names another stream does not count") {
  create();
  publish();
  pull("1");
  c().on_ack("$JS.ACK.S.C.MINE.C.1.1.1.1.0", {}, "", now, ack_path::closed);
  CHECK(c().info(now).num_ack_pending == 1);
  c().on_ack("$JS.ACK._.hash.S.C.1.1.1.1.0", {}, "", now, ack_path::closed);
  CHECK(c().info(now).num_ack_pending == 0);
}

TEST_CASE_METHOD(consumer_bench, "consumer: uncommitted and untaken messages are not delivered") {
  create();
  store().append("a", {}, "x", now);
  CHECK(pull(R"({"batch":1,"no_wait":true})").empty());
  CHECK(notices.empty());
  set->set_committed(stream_seq{1});
  takes = false;
  after(0s);
  takes = true;
  CHECK(after(0s) == numbers{1});
  CHECK(c().info(now).delivered.consumer_seq == 1);
}

TEST_CASE_METHOD(consumer_bench, "consumer: a pause ends by itself, and a replay keeps distances") {
  publish();
  now += std::chrono::nanoseconds(5min).count();
  publish();
  consumer_config config;
  config.replay = replay_policy::original;
  config.pause_until = api_time::at(later_by(now, 720h));
  create(config);
  CHECK(pull("9").empty());
  CHECK(sleeps() == 720h);
  CHECK(after(720h) == numbers{1});
  CHECK(sleeps() == 5min);
  publish();
  CHECK(after(5min) == numbers{2, 3});
}

TEST_CASE_METHOD(consumer_bench, "consumer: a pin and an unused consumer end in time") {
  consumer_config config;
  config.priority = priority_policy::pinned_client;
  config.priority_groups = {"g"};
  config.priority_timeout = 1min;
  config.ack_wait = 1h;
  config.inactive_threshold = 10min;
  create(config);
  publish(), publish();
  CHECK(pull(R"({"group":"g"})") == numbers{1});
  CHECK(pull(R"({"group":"g"})").empty());
  CHECK(after(1min) == numbers{2});
  CHECK(c().on_time(later_by(now, 69min)));
  CHECK(!c().on_time(later_by(now, 71min)));
}

TEST_CASE_METHOD(consumer_bench, "consumer: a step of the wall clock changes no span") {
  const std::chrono::hours step{GENERATE(24, -24)};
  consumer_config config;
  config.inactive_threshold = 1h;
  publish(), publish();
  const auto ends_after = [&](std::chrono::nanoseconds span) {
    step_clock(step);
    notices.clear();
    CHECK(sleeps() == span);
    CHECK(after(span - 1ns).empty());
    CHECK(notices.empty());
    return after(1ns);
  };
  SECTION("ack wait and nak delay; stored and shown times are wall times") {
    config.ack_wait = 30s;
    create(config);
    pull("1");
    c().on_pull("inbox", "1", now);
    answer(1, "+WPI");
    REQUIRE(store().remove(stream_seq{2}));
    CHECK(ends_after(30s) == numbers{1});
    CHECK(c().info(now).delivered.last_active->unix_ns() == now);
    CHECK(c().stored().state.pending.at(0).time == now);
    reopen();
    CHECK(sleeps() == 30s);
    answer(1, R"(-NAK {"delay":5000000000})");
    pull("1");
    CHECK(ends_after(5s) == numbers{1});
  }
  SECTION("heartbeat and timeout of a request") {
    create(config);
    pull(R"({"batch":3,"expires":9000000000,"idle_heartbeat":4000000000})");
    for (const auto span : {4s, 4s, 1s}) {
      ends_after(span);
      CHECK(notices.at(0).headers.starts_with(span == 1s ? "NATS/1.0 408" : "NATS/1.0 100"));
    }
  }
  SECTION("pin") {
    config.priority = priority_policy::pinned_client;
    config.priority_groups = {"g"};
    config.priority_timeout = 1min;
    create(config);
    pull(R"({"group":"g"})"), pull(R"({"group":"g"})");
    CHECK(ends_after(1min) == numbers{2});
  }
  SECTION("inactive threshold") {
    create(config);
    step_clock(step);
    CHECK(c().on_time(later_by(now, 59min)));
    CHECK(!c().on_time(later_by(now, 61min)));
  }
  SECTION("the end of a burst asks for acks, and the heartbeat counts from there") {
    config.deliver_subject = "inbox";
    config.ack = ack_policy::flow_control;
    config.flow_control = true;
    config.idle_heartbeat = 10s;
    set->create("C", config, stream_seq{1}).set_bound(true, now);
    CHECK(after(0s).size() == 2);
    ends_after(1s);
    CHECK(notices.at(0).headers == flow_control_headers);
    ends_after(10s);
    CHECK(notices.size() == 1);
  }
}

TEST_CASE_METHOD(consumer_bench, "consumer: passes over the request of a worker that is held") {
  create();
  worker_pacing workers;
  const worker_ptr slow = workers.worker_of(1, 0s);
  publish(), publish();
  workers.on_notice(slow->number, {pace_order::hold}, 1 << 20, 0s);
  c().on_pull("inbox", R"({"batch":1,"no_wait":true})", now, slow);
  CHECK(after(0s).empty());
  CHECK(notices.empty());
  c().on_pull("inbox", "1", now, workers.worker_of(2, 0s));
  CHECK(after(0s) == numbers{1});
  CHECK(workers.on_notice(slow->number, {pace_order::release}, 1 << 20, 0s));
  CHECK(after(0s) == numbers{2});
}

TEST_CASE_METHOD(consumer_bench, "consumer: restarts from its state, or stays offline") {
  create();
  publish(), publish();
  pull("1");
  set->restart(c(), "");
  CHECK(pull("1") == numbers{2});
  set->restart(c(), "it failed");
  CHECK(set->find("C") == nullptr);
  CHECK(set->offline().at("C").reason == "it failed");
  reopen();
  CHECK(c().info(now).num_ack_pending == 2);
}

TEST_CASE("consumer: counts and deliveries agree with a model under random removals") {
  const std::vector<std::vector<std::string>> filters{{}, {"a.x"}, {"a.*"}, {"a.*", "*.y"}};
  const std::vector<std::string> subjects{"a.x", "a.y", "b.x", "b.y"};
  for (unsigned seed = 0; seed < 8; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    consumer_bench b;
    consumer_config config;
    config.filter_subjects = filters[seed % filters.size()];
    b.create(config);
    std::set<uint64_t> left, pending;
    for (int step = 0; step < 400; ++step) {
      const auto state = b.store().state();
      const uint64_t draw = random() % 100,
                     some = value(state.first) + random() % (draw == 0 ? 3000 : 6);
      if (draw < 4 && some <= value(state.last)) {
        b.store().remove_before(stream_seq{some}).value();
        while (!b.store().settle(100).is_done) {
        }
        for (auto* one : {&left, &pending})
          one->erase(one->begin(), one->lower_bound(some));
      } else if (draw < 15) {
        if (b.store().remove(stream_seq{some})) left.erase(some), pending.erase(some);
      } else if (draw < 17) {
        b.reopen();
        while (b.set->clean().what != request_step::outcome::done) { // it counts in steps
        }
      } else if (draw < 35 && !pending.empty()) {
        b.answer(pending.extract(std::next(pending.begin(), random() % pending.size())).value(),
                 "");
      } else if (draw < 60) {
        const numbers expected(left.begin(),
                               std::next(left.begin(), std::min<size_t>(left.size(), 2)));
        REQUIRE(b.pull(R"({"batch":2,"no_wait":true})") == expected);
        for (const uint64_t seq : expected)
          pending.insert(left.extract(seq));
      } else {
        for (int n = draw == 99 && step > 200 ? 2000 : 1; n > 0; --n) {
          const std::string& subject = subjects[random() % subjects.size()];
          const uint64_t seq = b.publish(subject);
          if (b.c().cursor().matches(subject)) left.insert(seq);
        }
      }
      REQUIRE(b.c().cursor().remaining() == left.size());
      REQUIRE(b.c().info(b.now).num_ack_pending == std::ssize(pending));
    }
  }
}

TEST_CASE_METHOD(consumer_bench, "consumer: those with the same filters count together") {
  publish(), publish();
  consumer_core& behind = set->create("behind", {}, stream_seq{1});
  consumer_core& ahead = set->create("ahead", {}, stream_seq{6});
  create();
  const auto left = [&] {
    return numbers{behind.cursor().remaining(), ahead.cursor().remaining(),
                   c().cursor().remaining()};
  };
  int wakes = 0;
  c().wake_by([&wakes] { ++wakes; });
  for (int n = 0; n < 6; ++n)
    publish("b");
  CHECK(left() == numbers{8, 3, 8});
  CHECK(wakes == 0);
  CHECK(set->wanted_messages() == 18);

  CHECK(pull("8").size() == 8);
  wakes = 0;
  publish(), publish("b");
  CHECK(wakes == 1);
  CHECK(left() == numbers{10, 5, 2});

  consumer_config filtered = behind.config();
  filtered.filter_subjects = {"a"};
  set->update(behind, filtered);
  publish(), publish("b"), publish("b");
  CHECK(left() == numbers{4, 8, 5});
}

TEST_CASE("consumer: deliveries pause only in a flood that they cannot keep up with") {
  // In per cent of a second, for consumers that always have work.
  const auto time_for = [](uint64_t messages_per_ms, uint64_t takers, size_t ready) {
    delivery_share share;
    const std::chrono::microseconds slice{250};
    int slices = 0;
    for (std::chrono::nanoseconds now = 0s; now < 2s;) {
      const uint64_t appended = messages_per_ms * static_cast<uint64_t>(now / 1ms);
      if (share.budget({appended, appended * takers, 0, ready}, now) == 0) {
        now = std::chrono::ceil<std::chrono::milliseconds>(share.resumes_at());
        continue;
      }
      slices += now >= 1s ? 1 : 0;
      share.delivered(now, now + slice);
      now += slice;
    }
    return slices * slice / 10ms;
  };
  CHECK(time_for(500, 100, 100) == 12);
  CHECK(time_for(500, 10, 10) == 100);
  CHECK(time_for(5000, 4, 4) == 100);
  CHECK(time_for(500, 1, 100) == 100);      // each has its own subjects
  CHECK(time_for(500, 1000, 5) == 100);     // most are not in use
  CHECK(time_for(10, 10000, 10000) == 100); // the publishers need little
}

TEST_CASE("pending table: a million messages, acknowledged out of order") {
  const uint64_t count = troupe::test::rounds(1'000'000);
  pending_table table;
  table.set_waits({1s});
  for (uint64_t n = 1; n <= count; ++n)
    table.add({stream_seq{2 * n}, storage::consumer_seq{n}, static_cast<int64_t>(n), 1});
  for (uint64_t n = count; n > 0; --n)
    if (n % 1000 != 0) table.remove(stream_seq{2 * n});
  uint64_t expired = 0;
  while (const auto* late = table.next_expired(never - 1)) {
    REQUIRE(value(late->consumer) == ++expired * 1000);
    table.make_due(late->stream);
  }
  CHECK(table.due() == count / 1000);
  CHECK(table.next_due() == table.first());
}

TEST_CASE_METHOD(consumer_bench,
                 "commits: answers wait for their unit, and plain acks do not hurry") {
  commit_core commits(store(), log.get(), {});
  const auto finish = [&](const std::optional<commit_unit>& unit) {
    REQUIRE(unit);
    REQUIRE(commits.take_ready().empty());
    if (unit->messages) REQUIRE(unit->messages->run());
    if (unit->consumers) REQUIRE(unit->consumers->run());
    commits.on_committed(*unit, 0s);
    return !commits.take_ready().empty();
  };
  publish();
  commits.after_messages().add(answer_kind::stored, "to", {}, {});
  CHECK(finish(commits.take_unit(0s)));
  CHECK(commits.committed() == stream_seq{1});
  create();
  commits.touch_log(0s);
  CHECK(!commits.take_unit(1ms));
  CHECK(!finish(commits.take_unit(commits.next_due())));
  // Written, but not synced: a repeated double ack has to wait although it changes nothing.
  pull("1");
  commits.touch_log(30ms);
  CHECK(!finish(commits.take_unit(commits.next_due())));
  commits.after_consumers().add(answer_kind::plain, "to", {}, {});
  CHECK(finish(commits.take_unit(60ms)));
  // Gets keep files open, and polling must not put the rest off.
  commit_core idle(store(), nullptr, {});
  idle.touch_readers(0s);
  idle.touch_readers(500ms);
  CHECK(idle.next_due() == 1s);
}

TEST_CASE_METHOD(consumer_bench, "commits: a replica gathers messages for 50 ms, or to a size") {
  commit_core commits(store(), log.get(), {.sync_interval = 1s, .gathers_bytes = 4096});
  const auto writes_after = [&](std::size_t bytes, std::chrono::nanoseconds at) {
    store().append("a", "", std::string(bytes, 'x'), 1);
    commits.touch_log(at);
    return commits.take_unit(at).has_value();
  };
  CHECK_FALSE(writes_after(1, 0ms));
  CHECK(commits.next_due() == 50ms);
  CHECK(writes_after(5000, 1ms));
  CHECK_FALSE(writes_after(1, 49ms));
  CHECK(writes_after(1, 50ms));
  commits.sync();
  CHECK(writes_after(1, 51ms));
}

TEST_CASE("consumer: the same create succeeds again, whichever defaults were filled in") {
  consumer_config asked;
  asked.name = "C";
  set_required_api_level(asked);
  consumer_config made = asked;
  REQUIRE_FALSE(check_new_consumer(made, consumer_action::create, {}, {}, {}));
  CHECK_FALSE(check_consumer_update(made, asked, consumer_action::create, {}, {}, false));
  asked.inactive_threshold = 6s;
  CHECK(check_consumer_update(made, asked, consumer_action::create, {}, {}, false));
}

TEST_CASE_METHOD(consumer_bench, "consumer: its replicas follow what the stream allows") {
  consumer_config config;
  config.num_replicas = 3;
  create(config);
  const auto after_update = [&](int64_t replicas, retention_policy retention) {
    stream_config next = stream->config();
    next.num_replicas = replicas;
    next.retention = retention;
    stream->change(next, now);
    set->fit_to_stream();
    reopen();
    return c().config().num_replicas;
  };
  CHECK(after_update(5, retention_policy::limits) == 3);
  CHECK(after_update(2, retention_policy::limits) == 2);
  CHECK(after_update(5, retention_policy::interest) == 5);
}

TEST_CASE_METHOD(consumer_bench, "consumer: the log keeps when it was active, until a reset") {
  keeps_activities = true;
  reopen();
  create();
  for (int n = 0; n < 3; ++n)
    publish();
  const int64_t delivered = now;
  pull("1");
  after(2s);
  answer(1, "+ACK");
  reopen();
  CHECK(c().info(now).delivered.last_active == api_time::at(delivered));
  CHECK(c().info(now).ack_floor.last_active == api_time::at(now));
  c().reset(stream_seq{1});
  pull("1");
  reopen();
  CHECK(c().info(now).delivered.last_active == api_time::at(now));
  CHECK_FALSE(c().info(now).ack_floor.last_active);
}

TEST_CASE_METHOD(consumer_bench, "consumer: with replicas it shows what its filter has passed") {
  consumer_config config;
  config.filter_subject = "a";
  config.num_replicas = GENERATE(1, 3);
  create(config);
  for (const char* subject : {"a", "b", "b"})
    publish(subject);
  const bool waits = GENERATE(true, false);
  CHECK(pull(waits ? "2" : R"({"batch":2,"no_wait":true})") == numbers{1});
  reopen();
  CHECK(c().info(now).delivered.stream_seq == (config.num_replicas > 1 ? 3U : 1U));
  CHECK(c().ack_floor() == stream_seq{});
  answer(1, "-NAK");
  publish("a");
  CHECK(pull("2") == numbers{1, 4});
}

TEST_CASE_METHOD(consumer_bench, "source: waits for what a slow line still brings") {
  stream_config config = stream->config();
  config.sources.emplace_back().name = "O";
  stream->change(config, now);
  source_set sources({*stream, *this, "A", ""}, nullptr);
  sources.configure();
  held_answers out;
  const auto next_request = [&] {
    notices.clear();
    for (int step = 0; step < 10 && notices.empty(); ++step) {
      sources.advance(now = std::max(now, sources.next_deadline()));
      sources.checkpoint(now);
    }
    REQUIRE(!notices.empty());
    CHECK(sources.inboxes().contains(notices.front().reply));
    return notices.front();
  };
  const notice create = next_request();
  CHECK(next_request().body == create.body);
  sources.on_message(
      create.reply,
      {"", "", "", R"({"config":{"ack_policy":"none"},"delivered":{"stream_seq":0}})"}, now, out);
  sources.advance(now);
  const std::string inbox = *sources.inboxes().begin();
  const notice probe = next_request();
  CHECK(probe.to == create.to);
  for (int n = 0; n < 100; ++n)
    CHECK(next_request().reply == probe.reply);
  sources.on_message(inbox, {"a", "$JS.ACK.O.c.1.1.1.1.9", "", "x"}, now, out);
  sources.on_message(probe.reply, {}, now, out);
  sources.on_message(inbox, {"a", "$JS.ACK.O.c.1.2.2.1.9", "", "x"}, now, out);
  CHECK(store().state().messages == 2);

  // An answer with nothing before it: the consumer is gone.
  sources.on_message(next_request().reply, {}, now, out);
  CHECK(next_request().headers.find("Troupe-Position: 2 2 1") != std::string::npos);
}

TEST_CASE_METHOD(consumer_bench, "source: many begin in passes, which tell the changed inboxes") {
  stream_config config = stream->config();
  for (int n = 0; n < 300; ++n) {
    config.sources.emplace_back().name = "O";
    config.sources.back().filter_subject = std::to_string(n);
  }
  stream->change(config, now);
  source_set sources({*stream, *this, "A", ""}, nullptr);
  sources.configure();
  held_answers out;
  std::set<std::string> inboxes, consumers;
  notices.clear();
  for (int pass = 0; pass < 5; ++pass) {
    sources.advance(now += 10'000'000);
    for (const auto& change : sources.inbox_changes())
      CHECK(
          (change.second ? inboxes.insert(change.first).second : inboxes.erase(change.first) == 1));
    CHECK(inboxes == sources.inboxes());
    CHECK(notices.size() <= 128);
    for (const notice& one : std::exchange(notices, {})) {
      consumers.emplace(token_at(one.to, 6));
      sources.on_message(
          one.reply,
          {"", "", "", R"({"config":{"ack_policy":"none"},"delivered":{"stream_seq":0}})"}, now,
          out);
    }
  }
  CHECK(consumers.size() == 300);
  CHECK(inboxes.size() == 300);
}

TEST_CASE_METHOD(consumer_bench, "source: asks again after a gap or silence, and reports a stall") {
  source_host host{*stream, *this, "A", ""};
  stream_source origin;
  origin.name = "O";
  source_core source(host, origin, false);
  held_answers out;
  const auto asks_for = [&](std::string_view text) {
    for (notices.clear(); notices.empty();)
      source.on_time(now = std::max(now, source.next_deadline()));
    source.on_message(
        {"", "", "", R"({"config":{"ack_policy":"none"},"delivered":{"stream_seq":0}})"}, now, out);
    return (notices.front().headers + notices.front().body).find(text) != std::string::npos;
  };
  CHECK(asks_for(R"("deliver_policy":"all")"));
  source.on_message({"a", "$JS.ACK.O.c.1.5.1.1.9", "", "x"}, now, out);
  source.on_message({"a", "$JS.ACK.O.c.1.7.3.1.9", "", "x"}, now, out);
  CHECK(store().state().messages == 1);
  CHECK(asks_for("Troupe-Position: 5 5 1"));
  source.on_message({"a", "$JS.API.STREAM.DELETE.S", flow_control_headers, ""}, now, out);
  CHECK(out.empty());
  const int64_t heard = now;
  source.on_time(now = source.next_deadline());
  CHECK(now == later_by(heard, 10s));
  source.on_probe_answered(now);
  CHECK(asks_for("Troupe-Position: 5 5 1"));

  const auto error_after_heartbeat = [&](std::string_view stalled_on) {
    source.on_message({"a", "", heartbeat_headers(0, 5, stalled_on), ""}, now, out);
    return source.info(now).error.value_or(api_error{}).err_code;
  };
  for (const char* request : {"$JS.FC.O.c.1", "$JS.FC.O.c.1", "$JS.FC.O.c.2", "$JS.FC.O.c.2"})
    CHECK(error_after_heartbeat(request) == 0);
  CHECK(error_after_heartbeat("$JS.FC.O.c.2") == 10228);
  CHECK(error_after_heartbeat("") == 0);
}
