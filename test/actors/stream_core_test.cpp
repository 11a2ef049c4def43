// Limits, copies and requests of a stream, under virtual time.
#include <string>

#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::test;
using namespace std::chrono_literals;

TEST_CASE("stream core: an id is known for the window and no longer", "[jetstream]") {
  stream_fixture f;
  f.publish("a", "Nats-Msg-Id: 1");
  f.restart(9s);
  CHECK(f.publish("a", "Nats-Msg-Id: 1") == R"({"stream":"S","seq":1,"duplicate": true})");
  f.pass(1s);
  CHECK(f.publish("a", "Nats-Msg-Id: 1") == R"({"stream":"S","seq":2})");
}

TEST_CASE("stream core: an id that comes again outlives its older entry", "[jetstream]") {
  dedupe_table ids(10ns);
  for (const char* id : {"a", "b", "c"})
    ids.add(id, stream_seq{1}, 0);
  ids.add("c", stream_seq{2}, 10);
  ids.forget_old(15, 100);
  CHECK(ids.size() == 1);
  CHECK(ids.find("c", 15) == stream_seq{2});
}

TEST_CASE("stream core: ids that are read after a step of the clock keep their window",
          "[jetstream]") {
  stream_fixture f;
  f.step_clock(GENERATE(1h, -1h));
  f.publish("a", "Nats-Msg-Id: 1");
  REQUIRE(f.core->store().commit_here());
  const bool keeps_ids = GENERATE(false, true);
  // The table that is not used goes to the caller, and so does a ledger.
  const retired_ids retired = f.core->replace(f.open(), keeps_ids);
  CHECK((retired.table.size() == 1 && retired.ledger.page_count() == 1));
  f.pass(9s);
  CHECK(f.publish("a", "Nats-Msg-Id: 1") == R"({"stream":"S","seq":1,"duplicate": true})");
  f.pass(1s);
  CHECK(f.publish("a", "Nats-Msg-Id: 1") == R"({"stream":"S","seq":2})");
}

TEST_CASE("stream core: new files inherit the ids of removed messages, and no uncommitted one",
          "[jetstream]") {
  constexpr std::uint64_t removed = 5000; // several pages
  stream_fixture f;
  f.step_clock(1h);
  const auto publish = [&](std::uint64_t n) {
    return f.publish("a", "Nats-Msg-Id: " + std::to_string(n));
  };
  for (std::uint64_t n = 1; n <= removed; ++n)
    publish(n);
  f.core->store().remove_before(stream_seq{removed + 1}).value();
  f.core->store().shrink();
  REQUIRE(f.core->store().commit_here());
  publish(removed + 1);
  opened_store next = f.open();
  REQUIRE(next.store->ids().ledger().page_count() == 0);
  f.core->replace(std::move(next), true);
  f.pass(9s);
  for (const std::uint64_t n : {std::uint64_t{1}, removed / 2, removed})
    CHECK(has(publish(n), ":" + std::to_string(n) + R"(,"duplicate": true)"));
  CHECK(publish(removed + 1) == R"({"stream":"S","seq":5001})");
  f.pass(1s);
  CHECK(publish(1) == R"({"stream":"S","seq":5002})");
}

TEST_CASE("stream core: the last id is that of the last message", "[jetstream]") {
  stream_fixture f;
  f.publish("a", "Nats-Msg-Id: 1");
  f.restart(1h);
  CHECK(f.refused("a", "Nats-Expected-Last-Msg-Id: 2") == 10070);
  CHECK(f.refused("a", "Nats-Expected-Last-Msg-Id: 1") == 0);
  CHECK(f.refused("a", "Nats-Expected-Last-Msg-Id: 1") == 10070);
}

TEST_CASE("stream core: max_age holds to the millisecond", "[jetstream]") {
  stream_fixture f([](stream_config& c) { c.max_age = 150ms; });
  f.publish("a");
  f.pass(2ms);
  f.publish("a");
  f.pass(147ms);
  for (const uint64_t left : {2U, 1U, 1U, 0U}) {
    CHECK(f.messages() == left);
    f.pass(1ms);
  }
  CHECK(f.intake->next_due() == never);
  f.config.max_age = std::chrono::nanoseconds::max();
  f.core->change(f.config, f.now);
  f.publish("a");
  f.pass(1h);
  CHECK(f.messages() == 1);
}

TEST_CASE("stream core: what is too much makes room or is refused", "[jetstream]") {
  stream_fixture old([](stream_config& c) { c.max_msgs = 2; });
  for (int i = 0; i < 5; ++i)
    old.publish("a");
  CHECK(old.messages() == 2);
  CHECK(old.core->store().state().first == stream_seq{4});

  stream_fixture fresh([](stream_config& c) {
    c.max_msgs = 2;
    c.max_bytes = 40;
    c.max_msgs_per_subject = 1;
    c.discard = discard_policy::new_messages;
  });
  fresh.publish("a");
  fresh.publish("b");
  CHECK(fresh.refused("c") == 10077);
  CHECK(fresh.refused("a") == 0); // replaces its own
  CHECK(has(fresh.publish("a", {}, "a larger one"), "maximum bytes exceeded"));
  CHECK(fresh.messages() == 2);
}

TEST_CASE("stream core: a lowered limit is reached in steps, also across a restart",
          "[jetstream]") {
  stream_fixture f;
  for (int i = 0; i < 7000; ++i)
    f.publish(std::to_string(i % 7));
  f.config.max_msgs_per_subject = 2;
  f.core->change(f.config, f.now);
  CHECK(f.messages() > 14);
  f.restart();
  f.pass();
  CHECK(f.messages() == 14);
}

TEST_CASE("stream core: accounts and the server have room for so much", "[jetstream]") {
  stream_fixture f;
  f.publish("a");
  CHECK(f.account->memory.used == 17);
  f.account->memory.limit = 2 * 17 - 1;
  CHECK(f.refused("a") == 10002);
  f.account->memory.limit = -1;
  f.server->memory.limit = 16;
  CHECK(f.refused("a") == 10023);
  CHECK(f.core->remove_acked(stream_seq{1}).value == true);
  CHECK(f.refused("a") == 0);
  f.intake.reset();
  f.core.reset();
  CHECK(f.account->memory.used == 0);
}

TEST_CASE("stream core: interest retention skips messages that no consumer wants", "[jetstream]") {
  stream_fixture f([](stream_config& c) { c.retention = retention_policy::interest; });
  f.core->set_interest([](std::string_view subject) { return subject == "a"; });
  CHECK(f.publish("b") == R"({"stream":"S","seq":1})");
  CHECK(f.publish("a") == R"({"stream":"S","seq":2})");
  CHECK(f.messages() == 1);
}

TEST_CASE("stream core: a mirror keeps sequence and time, and a huge gap stays cheap",
          "[jetstream]") {
  stream_fixture f;
  const std::string headers = stream_fixture::block("Nats-Expected-Stream: T\r\nNats-Msg-Id: 1");
  const auto mirror = [&](uint64_t seq) {
    return f.core->append_mirrored(stream_seq{seq}, second_ns, "a", headers, "", f.out).what;
  };
  for (const uint64_t seq : {3UL, 4UL, 1UL << 50})
    CHECK(mirror(seq) == publish_result::outcome::stored);
  CHECK(mirror(5) == publish_result::outcome::duplicate);
  CHECK(f.last("a").starts_with("NATS/1.0\r\nNats-Msg-Id: 1\r\n"));
  CHECK(has(f.last("a"), "1125899906842624\r\nNats-Time-Stamp: 1970-01-01T00:00:01Z"));
  CHECK(f.ask(api_call::stream_info, R"({"deleted_details":true})").at(0).size() < 8'000'000);
  CHECK(has(f.ask(api_call::stream_purge, R"({"keep":2})").at(0), R"("purged":1})"));
}

TEST_CASE("stream requests: long searches take several steps", "[jetstream]") {
  stream_fixture f;
  for (int i = 1; i <= 6000; ++i)
    f.publish(i % 2 ? "odd." + std::to_string(i) : "even");
  f.publish("z.z");
  const auto in_steps = [&f](api_call call, const std::string& body) {
    int pauses = 0;
    const auto answers = f.ask(call, body, [&pauses] { ++pauses; });
    CHECK(pauses > 0);
    return answers.back();
  };
  CHECK(has(in_steps(api_call::message_get, R"({"next_by_subj":"*.z"})"), R"("seq":6001)"));
  CHECK(has(in_steps(api_call::message_get, R"({"last_by_subj":"odd.*"})"), R"("seq":5999)"));
  CHECK(has(in_steps(api_call::stream_info, R"({"subjects_filter":"odd.*"})"), R"("total":3000)"));
  CHECK(has(in_steps(api_call::direct_get, R"({"next_by_subj":"odd.*","seq":2,"batch":2500})"),
            "Nats-Num-Pending: 499\r\nNats-Last-Sequence: 5001\r\n"));
  CHECK(has(in_steps(api_call::direct_get, R"({"multi_last":["even","odd.7"],"up_to_seq":5001})"),
            "Nats-Last-Sequence: 5000\r\nNats-UpTo-Sequence: 5001"));
  CHECK(has(f.ask(api_call::direct_get, R"({"multi_last":[">"]})").at(0), "413 Too Many Results"));

  f.ask(api_call::stream_purge, R"({"filter":"odd.*","keep":2500})",
        [&f] { f.core->store().remove_before(stream_seq{500}).value(); });
  CHECK(f.messages("odd.*") == 2500);
  CHECK(f.messages("odd.1001") == 1);
}

TEST_CASE("stream requests: a step counts the branches of its filters", "[jetstream]") {
  stream_fixture f;
  std::string filters;
  for (int i = 0; i < 256; ++i) {
    f.publish("a.a.a.a.a.a.a.a." + std::to_string(i));
    for (int bit = 0; bit < 8; ++bit)
      filters += (i >> bit) % 2 == 0 ? "a." : "*.";
    filters += R"(x",")";
  }
  int pauses = 0;
  f.ask(api_call::direct_get, R"({"multi_last":[")" + filters + R"(b"]})", [&pauses] { ++pauses; });
  CHECK(pauses >= 3);
}

TEST_CASE("stream requests: deleted sequences are written in steps", "[jetstream]") {
  stream_fixture f;
  for (const uint64_t seq : {1UL, 20'000UL, 20'003UL, 20'005UL})
    f.core->append_mirrored(stream_seq{seq}, second_ns, "a", "", "", f.out);
  const auto answers = f.ask(api_call::stream_info, R"({"deleted_details":true})",
                             [&f] { f.core->store().remove_before(stream_seq{2}).value(); });
  CHECK(has(answers.at(0), R"("deleted":[20001,20002,20004],)"));
}

TEST_CASE("answers by job: wait for theirs, in their order", "[jetstream]") {
  answers_by_job held;
  const auto texts = [](const held_answers& answers) {
    std::string all;
    answers.for_each(
        [&](answer_kind, std::string_view to, std::string_view, std::string_view body) {
          all.append(to).append("=").append(body).append(" ");
        });
    return all;
  };
  held.open().add(answer_kind::stored, "a", {}, "1");
  held.begin(1);
  held.open().add(answer_kind::plain, "b", {}, "2");
  CHECK(texts(held.begin_without_job()).empty()); // depends on job 1
  held.open().add(answer_kind::stored, "c", {}, "3");
  held.begin(2);
  CHECK(texts(held.done(1)) == "a=1 b=2 ");
  CHECK_FALSE(held.idle());
  CHECK(texts(held.give_up()) == "c=3 ");
  held.open().add(answer_kind::plain, "d", {}, "4");
  CHECK(texts(held.begin_without_job()) == "d=4 ");
  CHECK(held.idle());
}
