// Rules that depend on limits, and bounds of what a request may cost. The others are in
// api_golden_test.cpp.
#include <chrono>
#include <string>
#include <vector>

#include "protocol/jetstream/consumer_rules.hpp"
#include "protocol/jetstream/direct_get.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "test/catch.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

stream_config named_stream() {
  stream_config config;
  config.name = "S";
  return config;
}

/// What a request to create `config` is refused with; 0: it is not.
int refusal_of(stream_config config, const stream_rules_context& context) {
  const auto e = check_stream_create("S", config, context);
  return e ? e->err_code : 0;
}

int refusal_of(consumer_config config, const consumer_rules_context& context) {
  stream_config stream = named_stream();
  stream.num_replicas = 1;
  const auto e = check_consumer_config(config, stream, context);
  return e ? e->err_code : 0;
}

} // namespace

TEST_CASE("stream rules: limits of the account and the server") {
  stream_rules_context context;
  CHECK(refusal_of(named_stream(), context) == 0);
  context.account.max_streams = 2;
  context.other_streams = 2;
  CHECK(refusal_of(named_stream(), context) == 10027);
  context = {};
  context.account.max_bytes_required = true;
  CHECK(refusal_of(named_stream(), context) == 10113);
  context = {};
  context.account.storage_max_stream_bytes = 10;
  stream_config large = named_stream();
  large.max_bytes = 11;
  CHECK(refusal_of(large, context) == 10122);
  context = {};
  context.account.max_storage = 100;
  context.file.account_reserved = 90;
  CHECK(refusal_of(large, context) == 10047);
  context = {};
  context.memory.server_limit = 10;
  large.storage = storage_type::memory;
  CHECK(refusal_of(large, context) == 10028);
  context = {};
  context.account.max_consumers = 3;
  large.max_consumers = 4;
  CHECK(refusal_of(large, context) == 10026);
}

TEST_CASE("stream rules: an update reserves what it adds") {
  stream_rules_context context;
  context.file.server_limit = 100;
  context.file.server_reserved = 90; // 80 of them by this stream
  stream_config old = named_stream();
  old.max_bytes = 80;
  REQUIRE(!check_stream_config(old, context));
  const auto update = [&](int64_t max_bytes) {
    stream_config config = old;
    config.max_bytes = max_bytes;
    const auto e = check_stream_update("S", config, &old, context);
    return e ? e->err_code : 0;
  };
  CHECK(update(90) == 0);
  CHECK(update(91) == 10047);
  CHECK(update(-1) == 0);
}

TEST_CASE("stream rules: the server bounds the duplicate window") {
  stream_rules_context context;
  context.server.duplicate_window = 1min;
  stream_config config = named_stream();
  REQUIRE(!check_stream_create("S", config, context));
  CHECK(config.duplicate_window == 1min);
  config.duplicate_window = 90s;
  const auto e = check_stream_create("S", config, context);
  REQUIRE(e);
  CHECK(e->description == "duplicates window can not be larger then server limit of 1m0s");
}

TEST_CASE("stream rules: many subjects are compared in reasonable time") {
  stream_config config = named_stream();
  for (int i = 0; i < 60'000; ++i)
    config.subjects.push_back("a." + std::to_string(i));
  CHECK(refusal_of(config, {}) == 0);
  for (int i = 0; i < 1'000; ++i)
    config.subjects.push_back(std::to_string(i) + ".*");
  CHECK(refusal_of(config, {}) == 10052);
}

TEST_CASE("jetstream rules: thousands of ordinary wildcards are within the budget") {
  stream_config stream = named_stream();
  for (int i = 0; i < 1365; ++i) {
    const std::string n = std::to_string(i);
    stream.subjects.push_back("dev.*.kind" + n + ".>");
    stream.subjects.push_back("dev." + n + ".state.>");
    stream.subjects.push_back("region." + std::to_string(i % 10) + ".site." + n + ".*");
  }
  CHECK(refusal_of(stream, {}) == 0);
  consumer_config consumer;
  consumer.filter_subjects = stream.subjects;
  CHECK(refusal_of(consumer, {}) == 0);
  consumer.filter_subjects.clear();
  for (int i = 0; i < 4096; ++i)
    consumer.filter_subjects.push_back("a." + std::to_string(i / 256) + "."
                                       + std::to_string(i / 16 % 16) + "." + std::to_string(i % 16)
                                       + ".*");
  CHECK(refusal_of(consumer, {}) == 0);
  consumer.filter_subjects.emplace_back("more");
  CHECK(check_filter_count(consumer, nullptr));
  CHECK_FALSE(check_filter_count(consumer, &consumer));
}

TEST_CASE("jetstream rules: a search that cannot finish refuses") {
  stream_config stream = named_stream();
  for (int i = 0; i < 1024; ++i) {
    std::string& subject = stream.subjects.emplace_back();
    for (int bit = 0; bit < 10; ++bit)
      subject += (i >> bit) % 2 == 0 ? "a." : "*.";
    subject += std::to_string(i);
  }
  CHECK(refusal_of(stream, {}) == 10052);
  consumer_config consumer;
  consumer.filter_subjects = stream.subjects;
  CHECK(refusal_of(consumer, {}) == 10052);
}

TEST_CASE("jetstream requests: bytes and values are bounded") {
  CHECK(count_json_values(R"({"a":[1,2,"n,{\",["],"b":"\\"} null)") == 6);
  CHECK_FALSE(is_oversized_request('"' + std::string(max_request_bytes - 2, ',') + '"'));
  CHECK(is_oversized_request(std::string(max_request_bytes + 1, 'x')));
  CHECK_FALSE(is_oversized_request("{}" + std::string(max_request_bytes, ' ')));
  CHECK_FALSE(is_oversized_request(std::string(max_request_values, ',') + ' '));
  CHECK(is_oversized_request(std::string(max_request_values + 1, ',')));
  CHECK(is_oversized_request("{}" + std::string(4 * max_request_bytes, ' ')));
  CHECK(count_json_values(std::string(20'000, '[')) == 10'001);
}

TEST_CASE("stream rules: overlapping subjects") {
  const std::vector<std::string> subjects{"a", "b.*", "c.>"};
  const auto overlap = [&](const std::string& other) {
    return subjects_overlap(subjects, std::vector{other});
  };
  CHECK(overlap("a"));
  CHECK(overlap("b.x"));
  CHECK(overlap("*.x"));
  CHECK(overlap(">"));
  CHECK(!overlap("b"));
  CHECK(!overlap("b.x.y"));
  CHECK(!overlap("d.*"));
}

TEST_CASE("consumer rules: limits of the account and the server") {
  consumer_rules_context context;
  consumer_config config;
  config.ack = ack_policy::explicit_acks;
  context.account.max_ack_pending = 100;
  context.server.max_ack_pending = 50;
  context.server.max_request_batch = 10;
  stream_config stream = named_stream();
  REQUIRE(!check_consumer_config(config, stream, context));
  CHECK(config.max_ack_pending == 50);
  CHECK(config.max_batch == 10);
  config.max_ack_pending = 51;
  CHECK(refusal_of(config, context) == 10121);
  config.max_ack_pending = 5;
  config.max_batch = 11;
  CHECK(refusal_of(config, context) == 10125);
}

TEST_CASE("consumer rules: many filters are compared in reasonable time") {
  consumer_config config;
  for (int i = 0; i < 60'000; ++i)
    config.filter_subjects.push_back("a." + std::to_string(i));
  CHECK(refusal_of(config, {}) == 0);
  config.filter_subjects.emplace_back("a.*");
  CHECK(refusal_of(config, {}) == 10138);
}

TEST_CASE("jetstream requests: lenient servers ignore unknown fields, and nothing else") {
  const auto error_of = [](std::string_view body, unknown_fields rule) {
    stream_config_request request;
    const auto e = read_request(body, rule, request);
    return e ? e->description : std::string{};
  };
  CHECK(error_of(R"({"name":"S","bogus":1})", unknown_fields::refused)
        == R"(invalid JSON: json: unknown field "bogus")");
  CHECK(error_of(R"({"name":"S","bogus":1})", unknown_fields::ignored).empty());
  CHECK(error_of(R"({"name":"S"}{})", unknown_fields::ignored).empty());
  CHECK(error_of(R"({"name":"S"}x)", unknown_fields::ignored)
        == "invalid JSON: invalid character 'x' after top-level value");
  CHECK(error_of("{", unknown_fields::ignored) == "invalid JSON: unexpected end of JSON input");
}

TEST_CASE("direct get: requests that exclude themselves, and what an answer tells") {
  const auto status_of = [](std::string_view body) {
    message_get_request request;
    const auto refusal = read_direct_get(body, request);
    return refusal ? refusal->description : std::string_view{};
  };
  CHECK(status_of("") == "Empty Request");
  CHECK(status_of("{}") == "Empty Request");
  CHECK(status_of("x") == "Malformed Request");
  CHECK(status_of(R"({"seq":1,"last_by_subj":"a"})") == "Bad Request");
  CHECK(status_of(R"({"seq":1,"batch":5,"bogus":1})").empty());
  message_get_request last;
  CHECK(!read_direct_get("a.b", "", last));
  CHECK(last.last_by_subj == "a.b");
  CHECK(read_direct_get("a.b", R"({"seq":1})", last));

  const stored_message message{"a", 5, "NATS/1.0\r\nA: b\r\n\r\n", "body", api_time::at(0)};
  std::string headers;
  write_direct_get_headers(headers, "S", message, direct_get_place{7, 4});
  CHECK(headers
        == "NATS/1.0\r\nA: b\r\nNats-Stream: S\r\nNats-Subject: a\r\nNats-Sequence: 5\r\n"
           "Nats-Time-Stamp: 1970-01-01T00:00:00Z\r\nNats-Num-Pending: 7\r\nNats-Last-Sequence: "
           "4\r\n\r\n");
  CHECK(direct_get_end({7, 4})
        == "NATS/1.0 204 EOB\r\nNats-Num-Pending: 7\r\nNats-Last-Sequence: 4\r\n\r\n");
}

} // namespace troupe
