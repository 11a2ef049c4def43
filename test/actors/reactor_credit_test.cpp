#include "actors/reactor/batch_credit.hpp"

#include <chrono>
#include <cstdint>

#include "actors/reactor/read_width.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using troupe::batch_credit;
using troupe::read_width;

namespace {

constexpr int64_t batch_bytes = 100'000;

void pass_batches(batch_credit& credit, int count, std::chrono::nanoseconds each) {
  for (int i = 0; i < count; ++i) {
    credit.on_sent(batch_bytes, 1s);
    credit.on_taken(batch_bytes, each);
  }
}

} // namespace

TEST_CASE("reactor: the credit follows the receiver's pace within its bounds", "[reactor]") {
  batch_credit credit;
  pass_batches(credit, 1, 1us);
  CHECK(credit.limit() == batch_credit::least_bytes + batch_bytes);
  pass_batches(credit, 30, 0ns);
  CHECK(credit.limit() == batch_credit::most_bytes);
  credit.on_sent(50, 1s);
  credit.on_taken(50, 2us);
  CHECK(credit.limit() == batch_credit::most_bytes);
  pass_batches(credit, 1, 800us);
  CHECK(credit.limit() == 5 * batch_bytes);
  pass_batches(credit, 1, 1s);
  CHECK(credit.limit() == batch_credit::least_bytes);
  CHECK(credit.in_flight() == 0);
}

TEST_CASE("reactor: a burst after a pause starts with the least credit", "[reactor]") {
  batch_credit credit;
  pass_batches(credit, 30, 1us);
  CHECK_FALSE(credit.on_sent(2 * batch_bytes, 1s + batch_credit::pause_time));
  credit.on_taken(2 * batch_bytes, 1us);
  CHECK_FALSE(credit.on_sent(batch_bytes, 2s));
  CHECK(credit.on_sent(batch_bytes, 2s));
}

TEST_CASE("reactor: a sender that waits for credit is told once", "[reactor]") {
  batch_credit credit;
  credit.on_sent(batch_bytes, 1s);
  credit.on_sent(batch_bytes, 1s);
  credit.on_sent(1, 1s);
  CHECK_FALSE(credit.await_room());
  CHECK_FALSE(credit.on_taken(batch_bytes, 1s));
  CHECK(credit.on_taken(batch_bytes, 1s));
  CHECK_FALSE(credit.on_taken(1, 1s));
  CHECK(credit.await_room());
}

TEST_CASE("reactor: reads are narrow while their messages are costly", "[reactor]") {
  read_width reads;
  reads.on_read(read_width::usual_bytes, 2ms);
  CHECK(reads.bytes() == read_width::usual_bytes);
  reads.on_read(read_width::narrow_bytes, 2ms);
  for (unsigned i = 0; i < read_width::narrow_reads; ++i) {
    CHECK(reads.bytes() == read_width::narrow_bytes);
    reads.on_read(read_width::narrow_bytes, 100us);
  }
  CHECK(reads.bytes() == read_width::usual_bytes);
}
