// The buckets of rate limits, under virtual time.
#include <array>
#include <list>

#include "actors/session/ack_allowance.hpp"
#include "actors/session/rate_limit_core.hpp"
#include "test/catch.hpp"

namespace troupe::rate_test {

using namespace std::chrono_literals;
using nanos = std::chrono::nanoseconds;

TEST_CASE("rate limit: connections that share a bucket get its rate in equal parts") {
  rate_bucket bucket({.msgs = 1000});
  const nanos start = 1000h;
  std::array<nanos, 4> free_at{start, start, start, start};
  std::array<int, 4> sent{};
  for (nanos now = start; now < start + 10s; now += 100us)
    for (std::size_t i = 0; i < sent.size(); ++i)
      if (free_at.at(i) <= now) {
        free_at.at(i) = bucket.reserve(10, now);
        ++sent.at(i);
      }
  for (const int one : sent)
    CHECK(std::abs(one - 11'000 / 4) <= 2);
}

TEST_CASE("rate limit: the narrower of messages and bytes counts, and rest saves up one second") {
  rate_bucket bucket({.msgs = 10, .bytes = 1000});
  CHECK(bucket.reserve(1000, 1h) == 1h);
  CHECK(bucket.reserve(3000, 1h) == 1h + 1s);
  CHECK(bucket.reserve(500, 1h) == 1h + 3500ms);
  CHECK_FALSE(bucket.is_full(1h + 3s));
  for (int i = 0; i < 10; ++i)
    CHECK(bucket.reserve(0, 2h) <= 2h);
  CHECK(bucket.reserve(0, 2h) == 2h + 100ms);
  CHECK(bucket.reserve(SIZE_MAX, 3h) == 3h);
  CHECK(bucket.reserve(1, 3h) <= 4h);
}

TEST_CASE("rate limit: a debt outlives its connections, and ends with its limit") {
  rate_buckets all;
  const config::rate_limit limit{.bytes = 10};
  all.find("A", "u", limit, 1h)->reserve(1000, 1h);
  for (int i = 0; i < 1000; ++i)
    all.find("A", std::to_string(i), limit, 1h);
  CHECK_FALSE(all.find("A", "u", limit, 1h)->is_full(1h));
  CHECK(all.find("A", std::nullopt, limit, 1h)->is_full(1h));
  CHECK(all.find("A", "u", {.bytes = 11}, 1h)->is_full(1h));
}

TEST_CASE("rate limit: a new connection waits for its user, and spares the account meanwhile") {
  const auto user = std::make_shared<rate_bucket>(config::rate_limit{.bytes = 10});
  const auto account = std::make_shared<rate_bucket>(config::rate_limit{.bytes = 100});
  const rate_gate::bucket_pair both{user, account};
  CHECK(rate_gate(both).admit(100, 1h));
  CHECK_FALSE(rate_gate(both).admit(100, 1h)); // it ends, and its reservation with it
  rate_gate gate(both);
  CHECK_FALSE(gate.admit(100, 1h));
  CHECK_FALSE(gate.admit(100, 1h + 9s));
  CHECK((gate.due() == 1h + 10s && gate.waits_for_user() && account->is_full(1h + 1s)));
  account->reserve(100, 1h + 10s);
  CHECK_FALSE(gate.admit(100, 1h + 10s));
  CHECK((gate.due() == 1h + 11s && !gate.waits_for_user()));
  CHECK(gate.admit(100, 1h + 11s));
}

TEST_CASE("rate limit: only so many connections wait without their clients") {
  const rate_gate::bucket_pair buckets{
      nullptr, std::make_shared<rate_bucket>(config::rate_limit{.msgs = 1})};
  std::list<rate_gate> gates;
  const auto fill = [&](nanos now) {
    while (!rate_gate(buckets).is_crowded(now)) {
      gates.emplace_back(buckets).admit(0, 1h);
      gates.back().on_departed();
    }
  };
  fill(1h);
  CHECK(gates.size() == rate_gate::most_departed);
  gates.pop_back();
  CHECK_FALSE(rate_gate(buckets).is_crowded(1h));
  fill(3h);
  CHECK(gates.size() == rate_gate::most_departed_due_soon);
}

TEST_CASE("rate limit: a delivery frees its ack and nothing else") {
  const std::string ack = "$JS.ACK.S.c.1.2.3.4.5";
  ack_allowance allowed;
  CHECK_FALSE(allowed.take(ack, "", "+ACK"));
  for (const char* body : {"", "+ACK", R"(-NAK {"delay": 5000000000})", "+TERM"}) {
    allowed.on_delivered(ack);
    for (const char* other : {"$JS.ACK.S.d.1.2.3.4.5", "$JS.ACK.S.c.1.2.3.4.x", "$JS.ACK.1", "x"})
      CHECK_FALSE(allowed.take(other, "", body));
    for (const char* text : {"data", "+TERM data", "-NAK data", "-NAK", "+NXT 100"})
      CHECK_FALSE(allowed.take(ack, "", text));
    CHECK_FALSE(allowed.take(ack, std::string(200, 'x'), body));
    CHECK((allowed.take(ack, "", "+WPI") && allowed.take(ack, "_INBOX.a", body)));
    CHECK_FALSE((allowed.take(ack, "", "+WPI") || allowed.take(ack, "", body)));
  }
  allowed.on_delivered(ack);
  for (std::size_t i = 0; i < ack_allowance::most_consumers; ++i)
    allowed.on_delivered("$JS.ACK.T." + std::to_string(i) + ".1.2.3.4.5");
  CHECK_FALSE(allowed.take(ack, "", ""));
  CHECK(allowed.take("$JS.ACK.T.0.1.2.3.4.5", "", ""));
}

TEST_CASE("rate limit: the tags of a JWT") {
  const auto of = [](std::vector<std::string> tags) { return rate_limit_of_tags(tags); };
  const tagged_rate_limit both = of({"team:a", "troupe.rate_msgs:5", "troupe.rate_bytes:70"});
  CHECK((both.limit == config::rate_limit{5, 70} && both.ignored.empty()));
  for (const char* bad : {"troupe.rate_msgs", "troupe.rate_msgs:", "troupe.rate_msgs:-1",
                          "troupe.rate_bytes:1mb", "troupe.rate:1"})
    CHECK((of({bad}).limit == config::rate_limit{} && of({bad}).ignored == bad));
}

} // namespace troupe::rate_test
