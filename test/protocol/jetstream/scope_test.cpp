#include "protocol/headers.hpp"
#include "protocol/jetstream/ack_body.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/own_consumers.hpp"
#include "protocol/release.hpp"
#include "test/catch.hpp"

namespace troupe {
namespace {

const std::string first_owner(32, 'a'), second_owner(32, 'b');

std::string scoped_block(std::string_view value, std::string_view own = {}) {
  auto bytes = static_cast<std::int32_t>(own.size());
  return add_scope({}, own, bytes, value);
}

TEST_CASE("scope: the bytes of an owner and of an ack are fixed") {
  CHECK(scope_owner("A", "ann", "s.a") == "63f14e5a13e1cf18df9c717357f32fad");
  CHECK(scope_owner("A", "ann", "s.a") != scope_owner("A", "anns", ".a"));
  std::int32_t bytes = -1;
  const std::string ack = add_scope("$JS.ACK.S.C.1.1.1.1.0", "+NXT", bytes, "x");
  CHECK(ack == "NATS/1.0\r\nTroupe-Scope: x\r\n\r\n?+NXT");
  const std::string body = ack.substr(static_cast<std::size_t>(bytes));
  CHECK(parse_ack(body).kind == ack_kind::unknown);
  CHECK(parse_ack(scoped_ack_body(body)).kind == ack_kind::next);
}

TEST_CASE("scope: no header block of a client displaces it") {
  const std::string forged = "Troupe-Scope: " + second_owner;
  for (const std::string& own : {"NATS/1.0\r\n" + forged + "\r\n\r\n", "\r\n\r\n" + forged, forged,
                                 "NATS/1.0 503\r\nA: b\n" + forged}) {
    const std::string block = scoped_block(first_owner, own);
    CHECK(is_header_block(block));
    CHECK(request_scope::of(block).value().has_owner(first_owner));
    CHECK_FALSE(request_scope::of(block).value().has_owner(second_owner));
  }
}

TEST_CASE("scope: the API level that the client requires still counts") {
  const std::string block = scoped_block("-", "NATS/1.0\r\nNats-Required-Api-Level: 3\r\n\r\n");
  CHECK(check_required_api_level(block, 2).has_value());
  CHECK_FALSE(check_required_api_level(block, 3).has_value());
  CHECK(check_required_api_level(remove_header(block, scope_header), 3).has_value());
}

TEST_CASE("scope: one of release 0.3.0 is served, with its further owners and its API level") {
  const std::string block = "NATS/1.0\r\nTroupe-Scope: " + second_owner + "," + first_owner
                            + " .reads=a\r\nNats-Required-Api-Level: scope\r\n\r\n";
  CHECK_FALSE(check_required_api_level(block, 3).has_value());
  CHECK(request_scope::of(block).value().has_owner(first_owner));
}

TEST_CASE("scope: a list keeps names and prefixes") {
  using texts = std::vector<std::string>;
  const auto visible = [](const texts& patterns) {
    texts names{"B", "AB", "A", "ABC", "C"};
    keep_visible_streams(names, scoped_block(scope_value({}, patterns)));
    return names;
  };
  CHECK(visible({}).empty());
  CHECK(visible({"A *"}).empty());
  CHECK(visible({"*"}).size() == 5);
  CHECK(visible({"A", "C", "D"}) == texts{"A", "C"});
  CHECK(visible({"AB*", "AB", "AA*"}) == texts{"AB", "ABC"});
}

TEST_CASE("scope: a malformed one owns nothing") {
  for (const char* value : {"", "-", ",", "- *", "**", "aaaa"}) {
    const std::string block = scoped_block(value);
    consumer_config asked;
    CHECK(assign_owner(asked, nullptr, request_scope::of(block), stream_config{}).has_value());
    CHECK_FALSE(request_scope::of(block).value().has_owner(consumer_owner(asked)));
  }
}

TEST_CASE("scope: an owner stays only with the filters that it was given for") {
  const std::string block = scoped_block(first_owner);
  const stream_config stream{};
  consumer_config own;
  own.inactive_threshold = std::chrono::hours(1);
  REQUIRE_FALSE(assign_owner(own, nullptr, request_scope::of(block), stream).has_value());
  CHECK((own.inactive_threshold == longest_own_inactivity));
  CHECK(is_owned_consumer(own));
  const auto keeps_owner = [&](consumer_config asked, const consumer_config* old) {
    REQUIRE_FALSE(assign_owner(asked, old, std::nullopt, stream).has_value());
    return consumer_owner(asked) == first_owner;
  };
  consumer_config filtered = own, durable = own;
  filtered.filter_subject = "other";
  durable.durable_name = "C";
  CHECK(keeps_owner(own, &own));
  CHECK_FALSE(keeps_owner(consumer_config{}, &own));
  CHECK_FALSE(keeps_owner(own, nullptr));
  CHECK_FALSE(keeps_owner(filtered, &own));
  CHECK_FALSE(keeps_owner(durable, &own));
}

TEST_CASE("scope: a consumer serves its user within the filters of each request") {
  const std::string user = scope_user("A", "ann");
  const auto block_with = [&](const std::string& owner, const scope_terms& terms) {
    return scoped_block(owner + terms.text());
  };
  CHECK(scope_terms{{"u", "v"}, {"a.*", "b"}, true, true, {0, 2}}.text()
        == " .users=u,v .implied .lost .kept=0,2 .reads=a.* .reads=b");
  consumer_config own;
  own.filter_subjects = {"a.x", "b"};
  const std::string first = block_with(first_owner, {{user}, {"a.*", "b"}});
  REQUIRE_FALSE(assign_owner(own, nullptr, request_scope::of(first), stream_config{}).has_value());
  const auto is_admitted = [&](const scope_terms& terms) {
    const std::string block = block_with(second_owner, terms);
    return admits(request_scope::of(block).value(), own);
  };
  CHECK(is_admitted({{user}, {">"}}));
  CHECK(is_admitted({{user}, {"a.x", "b"}}));
  CHECK_FALSE(is_admitted({{user}, {"a.>"}}));
  CHECK_FALSE(is_admitted({{user}, {}}));
  CHECK_FALSE(is_admitted({{user}, {">", std::string(max_scope_read_bytes, 'x')}}));
  CHECK_FALSE(is_admitted({{scope_user("A", "bob")}, {">"}}));
  CHECK(is_admitted({{user}, {"a.>"}, false, true}));
  CHECK_FALSE(is_admitted({{user}, {">"}, false, true}));
  CHECK_FALSE(is_admitted({{scope_user("A", "bob")}, {}, false, true}));
}

TEST_CASE("scope: the request that chooses a deliver subject confines it") {
  consumer_config old;
  old.deliver_subject = "out";
  consumer_config asked = old;
  confine_consumer(old, nullptr, true);
  CHECK(is_confined(old.metadata));
  confine_consumer(asked, &old, false);
  CHECK(is_confined(asked.metadata));
  asked.deliver_subject = "other";
  confine_consumer(asked, &old, false);
  CHECK_FALSE(is_confined(asked.metadata));
}

TEST_CASE("scope: a confined message gives a stream no orders") {
  CHECK(confined_delivery_headers("x\r\nNats-Expected-Stream: S\r\nA: b")
        == "NATS/1.0\r\nNats-Expected-Stream: .\r\nA: b\r\n\r\n");
  CHECK(confined_republish_headers("NATS/1.0\r\n\r\nNats-Rollup: all\r\nNats-Scheduler: a\r\n"
                                   "Nats-Schedule-Source: a\r\nTroupe-Dead-Subject: a\r\nA: b")
        == "NATS/1.0\r\nA: b\r\n\r\n");
}

} // namespace
} // namespace troupe
