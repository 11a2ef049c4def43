#include "protocol/host_pattern.hpp"

#include "test/catch.hpp"

using troupe::matches_host;

TEST_CASE("host pattern: a star stands for the first label, before any number of others") {
  CHECK(matches_host("*.nats-headless", "nats-0.nats-headless"));
  CHECK(matches_host("*.a.b.c", "_x.A.b.c."));
  CHECK_FALSE(matches_host("*.nats-headless", "a.b.nats-headless"));
  CHECK_FALSE(matches_host("*.nats-headless", "nats-headless"));
  CHECK_FALSE(matches_host("*.nats-headless", ".nats-headless"));
  CHECK_FALSE(matches_host("*.nats-headless", "a.other-nats-headless"));
  CHECK_FALSE(matches_host("*", "nats"));
  CHECK_FALSE(matches_host("*.", "nats."));
  CHECK_FALSE(matches_host("nats-*.a.b", "nats-0.a.b"));
  CHECK_FALSE(matches_host("a.*.b", "a.x.b"));
  CHECK_FALSE(matches_host("*.*.b", "a.x.b"));
}

TEST_CASE("host pattern: other names have to be equal, but for case and the last dot of a host") {
  using namespace std::string_view_literals;
  CHECK(matches_host("Nats.example", "nats.EXAMPLE."));
  CHECK(matches_host("a b", "A b"));
  CHECK_FALSE(matches_host("nats.example.", "nats.example"));
  CHECK_FALSE(matches_host("nats.example\0.other"sv, "nats.example"));
  CHECK_FALSE(matches_host("*.example", "a b.example"));
  CHECK_FALSE(matches_host("", ""));
  CHECK_FALSE(matches_host(".", "."));
}
