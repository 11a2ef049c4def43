// The requests that an identity may answer: their lifetime, their bounds, and who shares them.
#include <string>
#include <vector>

#include "actors/auth/answer_registry.hpp"
#include "test/catch.hpp"

namespace troupe::answers_test {
namespace {

using namespace std::chrono_literals;

constexpr reply_use request = reply_use::request_received;

std::string reply_of(size_t n) { return "_INBOX.caller." + std::to_string(n); }

void send_requests(answer_registry& all, answer_registry::share& to, size_t from, size_t count) {
  for (size_t n = from; n < from + count; ++n)
    all.add(to, request, reply_of(n), 1s);
}

} // namespace

TEST_CASE("answers: a request may be answered in parts, for two minutes", "[answers]") {
  answer_registry all;
  const auto service = all.open(0, "A", "user:s");
  CHECK_FALSE(all.answer(*service, request, reply_of(1), 0s));
  all.add(*service, request, reply_of(1), 0s);
  CHECK_FALSE(all.answer(*service, request, reply_of(2), 1s));
  CHECK_FALSE(all.answer(*service, reply_use::get_sent, reply_of(1), 1s));
  CHECK(all.answer(*service, request, reply_of(1), 1s));
  CHECK(all.answer(*service, request, reply_of(1), 120s));
  CHECK_FALSE(all.answer(*service, request, reply_of(1), 121s));
}

TEST_CASE("answers: they outlive the connection, for its identity alone", "[answers]") {
  answer_registry all;
  all.add(*all.open(0, "A", "user:s"), request, reply_of(1), 0s);
  CHECK(all.sweep(0, 100s));
  const reactor_index reactor = GENERATE(reactor_index{0}, reactor_index{31});
  CHECK_FALSE(all.answer(*all.open(reactor, "A", "user:t"), request, reply_of(1), 100s));
  CHECK_FALSE(all.answer(*all.open(reactor, "B", "user:s"), request, reply_of(1), 100s));
  CHECK_FALSE(all.answer(*all.open(reactor, "Au", "ser:s"), request, reply_of(1), 100s));
  CHECK(all.answer(*all.open(reactor, "A", "user:s"), request, reply_of(1), 100s));
  CHECK_FALSE(all.sweep(0, 121s));
}

TEST_CASE("answers: a slow request outlasts any number of answered ones", "[answers]") {
  answer_registry all;
  const auto service = all.open(0, "A", "user:s");
  send_requests(all, *service, 0, 1);
  size_t refused = 0;
  for (size_t n = 1; n < 2 * answer_registry::max_open; ++n) {
    send_requests(all, *service, n, 1);
    refused += all.answer(*service, request, reply_of(n), 1s) ? 0U : 1U;
  }
  CHECK(refused == 0);
  CHECK(all.answer(*service, request, reply_of(0), 1s));
  CHECK_FALSE(all.has_overflowed(*service, 1s));
  CHECK(all.bytes() < 1'000'000);
}

TEST_CASE("answers: a message takes one entry of each identity", "[answers]") {
  answer_registry all;
  const auto one = all.open(0, "A", "user:a"), other = all.open(0, "A", "user:b");
  send_requests(all, *one, 0, 1);
  const size_t bytes_of_entry = all.bytes();
  for (int connection = 0; connection < 10; ++connection)
    for (const auto& to : {other, one})
      send_requests(all, *to, 0, 1);
  CHECK(all.bytes() == 2 * bytes_of_entry);
}

TEST_CASE("answers: a full table forgets the oldest, and tells", "[answers]") {
  answer_registry all;
  const auto service = all.open(0, "A", "user:s");
  const bool is_indexed = GENERATE(false, true);
  const size_t count = answer_registry::max_open;
  for (size_t round = 0; round < 2; ++round) {
    CHECK_FALSE(all.has_overflowed(*service, 1s));
    send_requests(all, *service, round * count, count);
    if (is_indexed) CHECK_FALSE(all.answer(*service, request, "unknown", 1s));
  }
  all.sweep(0, 1s);
  CHECK(all.has_overflowed(*service, 1s));
  CHECK_FALSE(all.answer(*service, request, reply_of(count - 1), 1s));
  CHECK(all.answer(*service, request, reply_of(count), 1s));
  CHECK(all.sweep(0, 122s));
  CHECK(all.bytes() == 0);
  CHECK_FALSE(all.has_overflowed(*service, 122s));
}

TEST_CASE("answers: listeners share a budget, and leave a service its room", "[answers]") {
  answer_registry all;
  const auto service = all.open(0, "A", "user:s"), tenant = all.open(0, "B", "user:s");
  send_requests(all, *service, 0, 1);
  REQUIRE(all.answer(*service, request, reply_of(0), 1s));
  std::vector<answer_registry::share_ptr> listeners;
  for (int n = 0; n < 50; ++n)
    listeners.push_back(all.open(0, "A", "user:" + std::to_string(n)));
  for (size_t n = 0; n < 20'000; ++n)
    for (const auto& one : listeners)
      send_requests(all, *one, n, 1);
  CHECK(all.bytes() < 17 * answer_registry::listeners_budget);
  for (const auto& one : {service, tenant}) {
    send_requests(all, *one, 1, 20'000);
    CHECK(all.answer(*one, request, reply_of(1), 1s));
  }
}

TEST_CASE("answers: nothing remains of an account after its last table", "[answers]") {
  answer_registry all;
  auto first = all.open(0, "A", "user:s"), again = all.open(0, "A", "user:s");
  auto elsewhere = all.open(1, "A", "user:s");
  const auto tenant = all.open(0, "B", "user:s");
  send_requests(all, *elsewhere, 0, 1);
  first = again = elsewhere = nullptr;
  CHECK(all.sweep(0, 2s));
  CHECK(all.sweep(1, 2s));
  CHECK(all.accounts() == 2);
  CHECK_FALSE(all.sweep(1, 122s));
  CHECK(all.accounts() == 1);
}

} // namespace troupe::answers_test
