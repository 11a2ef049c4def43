// Sparkplug B, the records of retained messages, and the rules of the sessions' stream.
#include <functional>

#include "protocol/jetstream/session_stream_rules.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/mqtt/sparkplug.hpp"
#include "protocol/mqtt/topic.hpp"
#include "protocol/mqtt/will_condition.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::mqtt;
using namespace std::string_literals;

namespace {

sparkplug_kind kind_of_topic(std::string_view topic) {
  std::string subject;
  REQUIRE(to_subject(topic, subject));
  return sparkplug_kind_of(subject);
}

std::string stamped(std::string_view payload) {
  std::string out = "stale";
  return with_timestamp(payload, 300, out) ? out : "refused";
}

stream_config config_of_store() {
  stream_config config;
  config.name = session_stream;
  config.subjects = {std::string(session_stream_subject)};
  return config;
}

} // namespace

TEST_CASE("sparkplug: the topic tells births, deaths and certificates", "[mqtt]") {
  using enum sparkplug_kind;
  CHECK(kind_of_topic("spBv1.0/g/NBIRTH/n") == birth);
  CHECK(kind_of_topic("spBv1.0/g/DBIRTH/n/d") == birth);
  CHECK(kind_of_topic("spBv1.0/g/NDEATH/n") == death);
  CHECK(kind_of_topic("spBv1.0/g/DDEATH/n/d") == death);
  CHECK(kind_of_topic("$sparkplug/certificates/spBv1.0/g/NBIRTH/n") == certificate);
  for (const char* topic :
       {"spBv1.0/g/NDATA/n", "spBv1.0/g/NBIRTH", "spBv1.0/g/DBIRTH/n/d/x", "spBv1.1/g/NBIRTH/n",
        "spBv1.0/NBIRTH/g/n", "$sparkplug/certificates/a"}) {
    CAPTURE(topic);
    CHECK(kind_of_topic(topic) == other);
  }
}

TEST_CASE("sparkplug: a death gets one timestamp, and keeps its other fields", "[mqtt]") {
  const std::string time = "\x08\xAC\x02", metric = "\x12\x02\x08\x01";
  const std::string fixed = "\x19"s + "12345678" + '\x25' + "1234";
  CHECK(stamped("") == time);
  CHECK(stamped(metric + fixed) == metric + fixed + time);
  CHECK(stamped("\x08\x01" + metric + "\x08\x02") == time + metric);
  for (const std::string& bad :
       {"\x08"s, "\x12\x03xy"s, "\x19xy"s, "\x13"s, "\0\0"s, '\x12' + std::string(9, '\xFF') + '\1',
        '\x08' + std::string(11, '\x80')})
    CHECK(stamped(bad) == "refused");
}

TEST_CASE("retained format: a record has the headers of nats-server", "[mqtt]") {
  CHECK(
      retained_block("a.b//c", plain_block(1), false, {"node", "ann"})
      == "NATS/1.0\r\nNmqtt-Pub:1\r\nNmqtt-RTopic:a/b.c\r\nNmqtt-RFlags:3\r\nNmqtt-ROrigin:node\r\n"
         "Nmqtt-RSource:ann\r\n\r\n");
  CHECK(retained_block("a", plain_block(2), true, {"node", "a\r\nB: c"})
        == "NATS/"
           "1.0\r\nNmqtt-Pub:2\r\nNmqtt-RTopic:a\r\nNmqtt-RFlags:-5\r\nNmqtt-ROrigin:node\r\n\r\n");
}

TEST_CASE("retained format: a message id does not make a record a duplicate", "[mqtt]") {
  const std::string block =
      retained_block("a", "NATS/1.0\r\nNats-Msg-Id:7\r\n\r\n", false, {"node", {}});
  CHECK(block.find("\nNats-Msg-Id") == std::string::npos);
  std::string properties;
  to_properties(block, {}, properties);
  CHECK(properties.find("Nats-Msg-Id") != std::string::npos);
}

TEST_CASE("retained format: new, old and foreign records are read", "[mqtt]") {
  const auto read = [](std::string_view block, std::string_view body) {
    std::string buffer;
    const retained_value found = read_retained(block, body, buffer);
    return std::string(found.body) + '@' + std::to_string(found.qos);
  };
  const std::string json = R"({"topic":"a","msg":"aGk=","flags":3})";
  CHECK(read(retained_block("a", plain_block(2), false, {}), json) == json + "@2");
  CHECK(read("NATS/1.0\r\nNmqtt-RFlags:F\r\n\r\n", "x") == "x@2");
  CHECK(read({}, json) == "hi@1");
  CHECK(read({}, R"({"topic":"a"})") == "@0");
  CHECK(read({}, R"({"msg":"aGk="})") == R"({"msg":"aGk="}@0)");
  CHECK(read({}, "{no JSON") == "{no JSON@0");
}

TEST_CASE("session stream: nothing but the store removes a record", "[mqtt]") {
  stream_config config = config_of_store();
  config.allow_rollup_hdrs = true;
  config.max_bytes = 1000;
  CHECK_FALSE(check_session_stream(config));
  CHECK((config.deny_delete && config.deny_purge && !config.allow_rollup_hdrs));
  CHECK(config.discard == discard_policy::new_messages);
  const std::vector<std::function<void(stream_config&)>> changes{
      [](stream_config& c) { c.retention = retention_policy::interest; },
      [](stream_config& c) { c.max_age = std::chrono::seconds(1); },
      [](stream_config& c) { c.max_msgs_per_subject = 1; },
      [](stream_config& c) { c.allow_msg_ttl = true; },
      [](stream_config& c) { c.allow_msg_schedules = true; },
      [](stream_config& c) { c.allow_msg_counter = true; },
      [](stream_config& c) { c.mirror.emplace(); },
      [](stream_config& c) { c.sources.emplace_back(); },
      [](stream_config& c) { c.subject_transform.emplace(); },
      [](stream_config& c) { c.sealed = true; }};
  for (size_t i = 0; i < changes.size(); ++i) {
    CAPTURE(i);
    config = config_of_store();
    changes[i](config);
    CHECK(check_session_stream(config));
    config.subjects = {"own"};
    CHECK_FALSE(check_session_stream(config));
  }
}

TEST_CASE("mqtt headers: a NATS client's block has no stored copy", "[mqtt]") {
  const auto block = [](const std::string& lines) { return "NATS/1.0\r\n" + lines + "\r\n\r\n"; };
  const std::string imported = "\r\nNats-Request-Info: {}";
  for (const std::string& lines : {"Nmqtt-Pub:1"s, "Nmqtt-Pub:25\r\nA: b"s,
                                   "Nmqtt-Pub: 1" + imported, "Nmqtt-Pub:2" + imported}) {
    const std::string own = block(lines), payload = own + "body";
    REQUIRE(has_stored_copy(own));
    for (const int64_t max_payload : {int64_t{-1}, std::ssize(payload)}) {
      auto bytes = static_cast<int32_t>(own.size());
      const std::string relayed = without_stored_copy(payload, bytes, max_payload);
      const std::string headers = relayed.substr(0, static_cast<size_t>(bytes));
      CHECK_FALSE(has_stored_copy(headers));
      CHECK(relayed == headers + "body");
      CHECK(flags_of(headers).qos == (max_payload < 0 ? flags_of(own).qos : 0));
      CHECK(flags_of(headers).retain == flags_of(own).retain);
      if (max_payload >= 0) CHECK(relayed.size() == payload.size());
    }
  }
  for (const char* lines : {"Nmqtt-Pub:0", "Nmqtt-Pub: 1", "A: b\r\nNmqtt-Pub:1",
                            "Nmqtt-Pub:", "Nmqtt-Pub:1\r\nNats-Stream: S"})
    CHECK_FALSE(has_stored_copy(block(lines)));
}

TEST_CASE("mqtt wills: the bytes of the condition are fixed", "[mqtt]") {
  const std::string block = with_will_condition(plain_block(1), {7, 1000, 2000});
  CHECK(block == "NATS/1.0\r\nNmqtt-Pub:1\r\nNmqtt-Will: 7 1000 2000\r\n\r\n");
  CHECK(will_condition_of(block) == will_condition{7, 1000, 2000});
  CHECK(without_will_condition(block) == plain_block(1));
  CHECK(with_will_condition(plain_block(1), {UINT64_MAX, INT64_MAX, INT64_MAX}).size()
        <= plain_block(1).size() + will_condition_line_bytes);
  for (const char* bad : {"", "7", "7 1000", "7 -1 2", "7 1 9223372036854775807", "x 1 2"})
    CHECK_FALSE(will_condition_of("NATS/1.0\r\nNmqtt-Will: "s + bad + "\r\n\r\n"));
  CHECK(retained_block("a", plain_block(1), false, {"node", {}, 7})
            .ends_with("\r\nNmqtt-ROrigin:node\r\nNmqtt-RConn:7\r\n\r\n"));
}

TEST_CASE("mqtt wills: a record can do without their lines", "[mqtt]") {
  const std::string bare = retained_block("a", plain_block(1), false, {"node", "user"});
  for (const std::string& block :
       {bare, retained_block("a", plain_block(1), false, {"node", "user", UINT64_MAX}),
        with_will_condition(bare, {UINT64_MAX, INT64_MAX, INT64_MAX})}) {
    CHECK(without_will_lines(block) == bare);
    CHECK(will_lines_bytes(block) == block.size() - bare.size());
  }
  CHECK(will_lines_bytes("") == 0);
  CHECK(will_lines_bytes("NATS/1.0\r\nNmqtt-Will: " + std::string(999, '1') + "\r\n\r\n")
        == will_condition_line_bytes);
}

TEST_CASE("mqtt wills: only a later message of another connection supersedes one", "[mqtt]") {
  constexpr int64_t due = 1'000'000'000, now = due + 30'000, hour = 3'600'000;
  const auto record = [](uint64_t connection) {
    return retained_block("a", plain_block(1), false, {"node", {}, connection});
  };
  const will_condition will{7, due, now};
  CHECK(supersedes_will({}, due + 1, will, now));
  CHECK_FALSE(supersedes_will(record(7), due + 1, will, now));
  CHECK_FALSE(supersedes_will(record(0), due + 1, will, now)); // of 0.2.0, and perhaps its own
  CHECK_FALSE(supersedes_will(with_will_condition(record(8), {8, due, now}), due + 1, will, now));
  CHECK_FALSE(supersedes_will(record(8), now + hour, will, now)); // the clock has stepped back
  // The write has waited for the stream; the clock of its sender is wrong.
  for (const will_condition& sent :
       {will, will_condition{7, due, due}, will_condition{7, due - hour, now - hour},
        will_condition{7, due + 500, now + 500}}) {
    CHECK_FALSE(supersedes_will(record(8), due, sent, now));
    CHECK(supersedes_will(record(8), due + 1, sent, now));
  }
}
