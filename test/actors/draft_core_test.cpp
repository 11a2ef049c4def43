#include "actors/jetstream/replica/draft_core.hpp"

#include <chrono>
#include <cstdint>
#include <string>

#include "storage/replica/entry_format.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

struct drafting_stream {
  /// Sends entries of 64 KiB, and returns how many of them were outside of drafts.
  int send(int count, std::uint64_t unlogged, std::chrono::nanoseconds interval) {
    int outside = 0;
    for (; count > 0; --count) {
      outside += core.is_open() ? 0 : 1;
      core.on_entry({64 << 10, message_bytes}, unlogged, now += interval);
      if (core.wants_end(now)) {
        ++ended;
        full += core.end() == limits.bytes ? 1 : 0;
      }
      if (core.wants_draft()) core.begin(now);
    }
    return outside;
  }

  const draft_limits limits;
  draft_core core{limits};
  std::chrono::nanoseconds now = 1h;
  std::uint64_t message_bytes = 2048;
  int ended = 0, full = 0;
};

} // namespace

TEST_CASE_METHOD(drafting_stream, "draft core: drafts follow each other after 4 MiB") {
  CHECK(send(64 + 4 * 256, 1 << 20, 0ms) == 64);
  CHECK(full == 4);
}

TEST_CASE_METHOD(drafting_stream, "draft core: small or rare writes get none, and end one") {
  const bool is_small = GENERATE(false, true);
  const std::uint64_t unlogged = is_small ? 128 << 10 : 1 << 20;
  const std::chrono::milliseconds interval = is_small ? 0ms : 200ms;
  CHECK(send(1000, unlogged, interval) == 1000);
  send(65, 1 << 20, 0ms);
  REQUIRE(core.is_open());
  CHECK(send(1000, unlogged, interval) > 900);
}

TEST_CASE_METHOD(drafting_stream, "draft core: small messages get none, and end one") {
  message_bytes = 2047;
  CHECK(send(1000, 1 << 20, 0ms) == 1000);
  message_bytes = 2048;
  send(65, 1 << 20, 0ms);
  REQUIRE(core.is_open());
  message_bytes = 2047;
  CHECK(send(1000, 1 << 20, 0ms) == 1000 - 64);
}

TEST_CASE("draft core: the first effects of an entry give the size of its messages") {
  std::string entry;
  storage::format::put_consumers(entry, std::string(5000, 'c'));
  for (const std::size_t size : {10U, 700U, 10U, 10U, 10U, 10U, 10U, 900U})
    storage::format::put_message(entry, {stream_seq{1}, 7, "a", "", std::string(size, 'x')});
  CHECK(size_of_entry(entry).bytes == entry.size());
  CHECK(size_of_entry(entry).message == 700);
  CHECK(size_of_entry(entry.substr(0, 5100)).message == 10);
  CHECK(size_of_entry("").message == 0);
}

TEST_CASE_METHOD(drafting_stream,
                 "draft core: a pause ends a draft, unless entries are in flight") {
  send(100, 1 << 20, 0ms);
  core.on_busy(now += 400ms);
  CHECK(core.next_due() == now + 500ms);
  CHECK_FALSE(core.wants_end(now + 499ms));
  REQUIRE(core.wants_end(now + 500ms));
  CHECK(core.end() == 36 * (64 << 10));
  CHECK_FALSE(core.wants_draft());
}

TEST_CASE_METHOD(drafting_stream, "draft core: after eight seconds the next draft follows") {
  send(64, 1 << 20, 0ms);
  CHECK(send(159, 1 << 20, 50ms) == 0);
  CHECK(ended == 0);
  CHECK(send(1, 1 << 20, 50ms) == 0);
  CHECK(ended == 1);
  CHECK(send(3 * 160, 1 << 20, 50ms) == 0);
  CHECK((ended == 4 && full == 0));
}

TEST_CASE_METHOD(drafting_stream, "draft core: each draft in vain doubles the threshold") {
  core.on_outcome(false);
  core.on_outcome(false);
  CHECK(send(300, 1 << 20, 0ms) == 256);
  core.on_outcome(true);
  core.reset();
  CHECK(send(300, 1 << 20, 0ms) == 64);
}

} // namespace troupe::jetstream
