// The buckets of rate limits, under virtual time.
#include <array>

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
        free_at.at(i) = bucket.charge(10, now);
        ++sent.at(i);
      }
  for (const int one : sent)
    CHECK(std::abs(one - 11'000 / 4) <= 2);
}

TEST_CASE("rate limit: the narrower of messages and bytes counts, and rest saves up one second") {
  rate_bucket bucket({.msgs = 10, .bytes = 1000});
  CHECK(bucket.charge(1000, 1h) == 1h);
  CHECK(bucket.charge(3000, 1h) == 1h + 3s);
  CHECK_FALSE(bucket.is_full(1h + 3s));
  for (int i = 0; i < 10; ++i)
    CHECK(bucket.charge(0, 2h) <= 2h);
  CHECK(bucket.charge(0, 2h) == 2h + 100ms);
  CHECK(bucket.charge(SIZE_MAX, 3h) <= 4h);
}

TEST_CASE("rate limit: a debt outlives its connections, and ends with its limit") {
  rate_buckets all;
  const config::rate_limit limit{.bytes = 10};
  all.find("A", "u", limit, 1h)->charge(1000, 1h);
  for (int i = 0; i < 1000; ++i)
    all.find("A", std::to_string(i), limit, 1h);
  CHECK_FALSE(all.find("A", "u", limit, 1h)->is_full(1h));
  CHECK(all.find("A", std::nullopt, limit, 1h)->is_full(1h));
  CHECK(all.find("A", "u", {.bytes = 11}, 1h)->is_full(1h));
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
