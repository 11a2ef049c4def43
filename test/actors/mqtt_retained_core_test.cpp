#include "actors/mqtt/retained/retained_core.hpp"
#include "actors/mqtt/retained/retained_memory.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "test/actors/fixtures/mqtt_session.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::mqtt;

namespace {

using texts = std::vector<std::string>;

std::string block_until(int64_t unix_ms) {
  std::string block(plain_block(0));
  add_expiry(block, unix_ms);
  return block;
}

/// Adds the subjects of a page, and returns its `next`.
std::string read_page(std::string_view bytes, texts& subjects) {
  field_reader page(read_parcel(bytes).value_or(parcel{}).body);
  std::string next;
  page(next);
  for (retained_item item; page.is_ok() && !page.rest().empty();) {
    page(item);
    subjects.emplace_back(item.message.subject);
  }
  REQUIRE(page.is_done());
  return next;
}

texts subjects_in(const retained_memory& memory, const std::string& filter, int64_t unix_ms = 0) {
  texts all;
  page_request asked{.part_bytes = 1 << 20, .filter = filter};
  do {
    page_writer page;
    const std::string next = memory.fill(page, asked, unix_ms);
    page.finish(asked, next, -1,
                [&](const std::string& bytes) { asked.from = read_page(bytes, all); });
  } while (!asked.from.empty());
  return all;
}

struct retained_in_stream final : store_port {
  explicit retained_in_stream(int64_t history = 1)
      : stream([history](stream_config& config) { config.max_msgs_per_subject = history; }) {}

  void send(std::string_view to, std::string_view, std::string_view body) override {
    answered.emplace_back(to);
    sent = body;
  }
  void retain(const message_parts&, stream_seq) override {}
  bool has_room(std::string_view) override { return true; }
  void report(std::string_view, std::string text) override { FAIL(text); }

  int64_t now_ms() const { return stream.now / jetstream::millisecond_ns; }
  void put(const std::string& subject, const std::string& body, const std::string& block = {}) {
    stream.intake->publish({std::string(retained_prefix) + subject, {}, block, body}, stream.now,
                           stream.out);
  }
  void pass(std::chrono::milliseconds time = {}) {
    stream.pass(time);
    for (store_step step{true}; step.has_more || step.missing;)
      step = core.work({stream.now});
  }
  void ask(channel_id from, const std::string& filter, uint64_t number = 1) {
    page_request asked{.number = number, .part_bytes = 1 << 20, .filter = filter};
    core.on_request(encode_fields(asked), subject_of(from));
  }
  texts subjects(const std::string& filter) {
    texts all;
    page_request asked{.part_bytes = 1 << 20, .filter = filter};
    do {
      core.on_request(encode_fields(asked), subject_of(channel_id{1}));
      pass();
      asked.from = read_page(std::exchange(sent, {}), all);
    } while (!asked.from.empty());
    return all;
  }

  jetstream::test::stream_fixture stream;
  retained_core core{*stream.core, *this};
  std::string sent;
  texts answered;
};

enum class retained_limit { server, account, disk, bytes, messages };

/// Has the values "large" and "tiny", and is beyond a limit.
struct full_retained_stream : jetstream::test::stream_fixture {
  explicit full_retained_stream(retained_limit limit, std::string_view name = retained_stream,
                                int64_t history = 1)
      : stream_fixture([&](stream_config& c) {
          c.name = name;
          c.max_msgs_per_subject = history;
          c.discard = discard_policy::new_messages;
        }) {
    publish("large", {}, std::string(200, 'x'));
    publish("tiny", {}, "x");
    if (limit == retained_limit::server) server->memory.limit = 1;
    if (limit == retained_limit::account) account->memory.limit = 1;
    if (limit == retained_limit::bytes) config.max_bytes = 1;
    if (limit == retained_limit::messages) config.max_msgs = 2;
    core->follow(config);
    core->set_disk_full(limit == retained_limit::disk);
  }
  storage::store_state totals() const { return core->store().totals(); }
};

} // namespace

TEST_CASE("mqtt retained: memory and stream give each match once, in order, over many pages",
          "[mqtt]") {
  retained_memory memory;
  retained_in_stream stored;
  const auto put = [&](const std::string& subject) {
    REQUIRE(memory.put({subject, {}, "x"}));
    stored.put(subject, "x");
  };
  texts expected;
  for (int n = 1000; n < 1700; ++n) {
    put(expected.emplace_back("a." + std::to_string(n) + ".x"));
    put("a." + std::to_string(n) + ".y");
  }
  for (const char* other : {"a", "ab.1.x", "b.1.x"})
    put(other);
  for (const auto& [filter, found] : std::map<std::string, texts>{
           {"a.*.x", expected}, {"a", {"a"}}, {"*.1.>", {"ab.1.x", "b.1.x"}}, {"a.1000", {}}}) {
    CAPTURE(filter);
    CHECK((subjects_in(memory, filter) == found));
    CHECK((stored.subjects(filter) == found));
  }
}

TEST_CASE("mqtt retained: one page answers a wildcard with few matches among many", "[mqtt]") {
  retained_memory memory;
  retained_in_stream stored;
  for (size_t n = 0; n < page_writer::most_looks; ++n)
    for (const std::string site : {"a.", "a-b."}) {
      memory.put({site + std::to_string(n), {}, "x"});
      stored.put(site + std::to_string(n), "x");
    }
  CHECK(stored.subjects("*.5") == texts{"a-b.5", "a.5"});
  CHECK(stored.answered.size() == 1);
  CHECK(subjects_in(memory, "*.5") == texts{"a-b.5", "a.5"});
  page_writer page;
  CHECK(memory.fill(page, {.filter = "*.5"}, 0).empty());
}

TEST_CASE("mqtt retained: a request that is repeated while it waits is served once", "[mqtt]") {
  retained_in_stream r;
  for (int repeat = 0; repeat < 5; ++repeat) {
    r.ask(channel_id{1}, "a");
    r.ask(channel_id{1}, "a", 2);
    r.ask(channel_id{2}, "a");
  }
  r.pass();
  CHECK(r.answered.size() == 3);
  r.ask(channel_id{1}, "a"); // its answer was lost
  r.pass();
  CHECK(r.answered.size() == 4);
}

TEST_CASE("mqtt retained: cheap and costly filters both advance in a turn", "[mqtt]") {
  retained_in_stream r;
  for (size_t n = 0; n < page_writer::most_looks; ++n)
    r.put(std::to_string(n) + ".state", "x");
  for (uint64_t n = 0; n < 4; ++n)
    r.ask(channel_id{1}, "*.none", n);
  for (uint64_t n = 0; n < 2000; ++n)
    r.ask(channel_id{2}, "none", n);
  r.core.work({r.stream.now});
  REQUIRE(r.answered.size() > 1);
  CHECK(r.answered.size() < 2000);
  CHECK(r.answered.front() == subject_of(channel_id{2}));
  CHECK(r.answered.back() == subject_of(channel_id{1}));
  r.pass();
  CHECK(r.answered.size() == 2004);
}

TEST_CASE("mqtt retained: a full stream takes deletions, and does not grow by them", "[mqtt]") {
  full_retained_stream s(GENERATE(retained_limit::server, retained_limit::account,
                                  retained_limit::disk, retained_limit::bytes));
  const std::string padding = "Padding: " + std::string(1000, 'x');
  for (const char* topic : {"tiny", "large"}) {
    const uint64_t before = s.totals().bytes;
    CHECK(s.refused(topic, padding) == 0);
    CHECK(s.totals().bytes < before);
  }
  for (const char* topic : {"tiny", "large", "none"})
    CHECK(jetstream::test::has(s.publish(topic, padding), "duplicate"));
  CHECK(s.code_of(s.publish("new", {}, "x")) != 0);
  CHECK(value(s.totals().last) == 4);
}

TEST_CASE("mqtt retained: a stream at max_msgs takes deletions", "[mqtt]") {
  full_retained_stream s(retained_limit::messages);
  CHECK(s.refused("none") == 0);
  CHECK(s.refused("large") == 0);
  CHECK(value(s.totals().last) == 3);
}

TEST_CASE("mqtt retained: a will that deletes in a full stream does so once", "[mqtt]") {
  full_retained_stream s(retained_limit::disk);
  CHECK(s.refused("large", "Nats-Msg-Id: will") == 0);
  s.core->set_disk_full(false);
  s.publish("large", {}, "newer");
  CHECK(jetstream::test::has(s.publish("large", "Nats-Msg-Id: will"), "duplicate"));
}

TEST_CASE("mqtt retained: other empty messages are still refused by a full stream", "[mqtt]") {
  constexpr retained_limit limit = retained_limit::server;
  CHECK(full_retained_stream(limit, "OTHER").refused("large") != 0);
  CHECK(full_retained_stream(limit, retained_stream, 2).refused("large") != 0);
  CHECK(full_retained_stream(limit).refused("large", "Nats-Expected-Stream: OTHER") != 0);
}

TEST_CASE("mqtt retained: memory frees what is replaced, deleted or expired", "[mqtt]") {
  retained_memory memory;
  memory.put({"a", block_until(5), "x"});
  memory.put({"a", {}, "longer"});
  memory.put({"b", block_until(10), "x"});
  memory.put({"c", block_until(20), "x"});
  CHECK(subjects_in(memory, ">", 10) == texts{"a", "b", "c"});
  CHECK(subjects_in(memory, ">", 11) == texts{"a", "c"});
  memory.expire(11);
  CHECK(memory.size() == 2);
  memory.expire(21);
  CHECK(memory.size() == 1);
  memory.put({"a"});
  CHECK(memory.bytes() == 0);
}

TEST_CASE("mqtt retained: full memory keeps the old value, and still replaces and deletes",
          "[mqtt]") {
  retained_memory memory;
  const std::string half(retained_memory::most_bytes / 2, 'x');
  REQUIRE(memory.put({"a", {}, half}));
  REQUIRE(memory.put({"b", {}, "small"}));
  CHECK_FALSE(memory.put({"b", {}, half}));
  CHECK(memory.contains("b"));
  CHECK(memory.put({"a", {}, half}));
  CHECK(memory.put({"a"}));
  CHECK(memory.put({"b", {}, half}));
}

TEST_CASE("mqtt retained: the stream loses markers and expired values, unless it has a history",
          "[mqtt]") {
  using namespace std::chrono_literals;
  const int64_t history = GENERATE(1, 2);
  retained_in_stream r(history);
  r.put("deleted", "");
  r.put("expiring", "x", block_until(r.now_ms() + 1000));
  r.put("lasting", "x");
  CHECK(r.subjects(">") == texts{"expiring", "lasting"});
  CHECK(r.core.next_due_ms() == r.now_ms() + 1000);
  r.stream.core->clock().set_trust(clock_trust::unverified);
  r.pass(2s);
  CHECK(r.stream.messages() == 3);
  r.stream.core->clock().set_trust(clock_trust::agreed);
  r.pass(57s);
  CHECK(r.subjects(">") == texts{"lasting"});
  CHECK(r.stream.messages() == (history == 1 ? 2 : 3));
  r.pass(1s);
  CHECK(r.stream.messages() == (history == 1 ? 1 : 3));
}

TEST_CASE("mqtt retained: a page goes to no inbox of a client", "[mqtt]") {
  retained_in_stream r;
  r.core.on_request(encode_fields(page_request{.filter = ">"}), "_INBOX.1");
  r.pass();
  CHECK(r.sent.empty());
}

TEST_CASE("mqtt retained: a new subscription gets the value before the messages that follow",
          "[mqtt]") {
  using test::mqtt_publish;
  constexpr version level = version::v3_1_1;
  test::mqtt_session s;
  s.hear(test::mqtt_connect{}.packet() + mqtt_publish({.retain = true, .topic = "a"}, "old"));
  s.sent.clear();
  s.read(test::mqtt_subscribe(level, "a/#", 0));
  s.offer("a", 0, "new");
  s.hear();
  CHECK(s.sent
        == texts{encode_filter_ack(level, packet_type::suback, packet_id{1}, {'\0'}),
                 mqtt_publish({.retain = true, .topic = "a"}, "old"),
                 mqtt_publish({.topic = "a"}, "new")});
}
