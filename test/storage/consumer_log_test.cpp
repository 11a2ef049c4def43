#include "storage/consumer_log.hpp"

#include <string>
#include <vector>

#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/consumer_model.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

constexpr stream_seq far{1'000'000'000};

std::unique_ptr<consumer_log> open(file_system& files, stream_seq last = far) {
  auto log = consumer_log::open(files, "s", last);
  INFO((log ? "" : log.error().context));
  REQUIRE(log);
  return std::move(*log);
}

void commit(consumer_log& log, stream_store::durability when = stream_store::durability::now) {
  const auto job = log.take_job(when);
  REQUIRE(job);
  REQUIRE(job->run());
  log.committed(*job);
}

size_t size_of(file_system& files) { return read_file(files, "s/consumers.log")->size(); }

/// Without the space that is allocated ahead.
size_t used(file_system& files) {
  return read_file(files, "s/consumers.log")->find_last_not_of('\0') + 1;
}

} // namespace

TEST_CASE("consumer log: a missing file is an empty log, and nothing is written without need") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  const auto log = open(files);
  CHECK(log->take_consumers().empty());
  CHECK(log->notes().empty());
  CHECK_FALSE(log->take_job());
  CHECK(files.list("s")->empty());
}

TEST_CASE("consumer log: a consumer and its state come back") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  {
    const auto log = open(files);
    const auto a = log->create("a", "{}", 5);
    const auto b = log->create("b", R"({"x":1})", 6);
    for (uint64_t i = 1; i <= 5; ++i)
      log->delivered(a, stream_seq{10 * i}, consumer_seq{i}, 100, 1);
    log->acked(a, stream_seq{10});
    log->acked(a, stream_seq{30});
    log->delivered(a, stream_seq{20}, consumer_seq{6}, 200, 2);
    log->acked_up_to(b, stream_seq{7}, consumer_seq{3});
    log->update(a, "{2}");
    commit(*log);
  }
  const auto log = open(files);
  const std::vector<stored_consumer> all = log->take_consumers();
  REQUIRE(all.size() == 2);
  CHECK(all[0].name == "a");
  CHECK(all[0].config == "{2}");
  CHECK(all[0].created == 5);
  CHECK(all[0].state.delivered == consumer_position{consumer_seq{6}, stream_seq{50}});
  CHECK(all[0].state.ack_floor == consumer_position{consumer_seq{1}, stream_seq{19}});
  CHECK(all[0].state.pending
        == std::vector<pending_message>{{stream_seq{20}, consumer_seq{2}, 200, 2},
                                        {stream_seq{40}, consumer_seq{4}, 100, 1},
                                        {stream_seq{50}, consumer_seq{5}, 100, 1}});
  CHECK(all[1].state.delivered == consumer_position{consumer_seq{3}, stream_seq{7}});
  CHECK(all[1].state.ack_floor == all[1].state.delivered);
  CHECK(log->create("c", "", 0) > all[1].number);
}

TEST_CASE("consumer log: what the stream has lost was never delivered") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  {
    const auto log = open(files);
    const auto a = log->create("a", "", 0);
    const auto b = log->create("b", "", 0);
    for (uint64_t i = 1; i <= 5; ++i) {
      log->delivered(a, stream_seq{i}, consumer_seq{i}, 0, 1);
      log->acked_up_to(b, stream_seq{i}, consumer_seq{i});
    }
    commit(*log);
  }
  for (const stream_seq last : {stream_seq{3}, far}) { // it is forgotten for good
    const auto all = open(files, last)->take_consumers();
    REQUIRE(all.size() == 2);
    CHECK(all[0].state.delivered == consumer_position{consumer_seq{5}, stream_seq{3}});
    CHECK(all[0].state.ack_floor == consumer_position{});
    CHECK(all[0].state.pending.size() == 3);
    CHECK(all[1].state.delivered == consumer_position{consumer_seq{5}, stream_seq{3}});
    CHECK(all[1].state.ack_floor == all[1].state.delivered);
  }
}

TEST_CASE("consumer log: nothing returns from behind a torn write") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  constexpr auto later = stream_store::durability::later;
  const auto config = [&] { return open(files)->take_consumers().at(0).config; };
  {
    const auto log = open(files);
    const auto a = log->create("a", "", 0);
    for (const char* const text : {"v1", "v2", "v3"}) {
      log->update(a, text);
      commit(*log, later);
    }
  }
  std::string bytes = *read_file(files, "s/consumers.log");
  bytes[bytes.find("v2")] = 'x';
  REQUIRE(replace_file(files, "s/consumers.log", bytes));
  CHECK(config() == "v1");
  {
    const auto log = open(files);
    CHECK(log->notes().empty());
    log->update(log->take_consumers().at(0).number, "v4"); // of the same size as the torn one
    commit(*log, later);
  }
  CHECK(config() == "v4");
}

TEST_CASE("consumer log: the usual changes take a few bytes") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  const auto log = open(files);
  const auto a = log->create("a", "", 0);
  const auto b = log->create("b", "", 0);
  commit(*log);
  size_t before = used(files);
  const auto grown = [&] {
    commit(*log);
    const size_t now = used(files);
    return now - std::exchange(before, now);
  };
  for (uint64_t i = 1; i <= 1000; ++i)
    log->delivered(a, stream_seq{i}, consumer_seq{i}, 1'700'000'000'000'000'000, 1);
  CHECK(grown() < 1000 + 40);
  for (uint64_t i = 1; i <= 900; ++i)
    log->acked(a, stream_seq{i});
  CHECK(grown() < 40);
  for (uint64_t i = 1; i <= 1000; ++i) {
    log->delivered(a, stream_seq{1000 + i}, consumer_seq{1000 + i}, 1'700'000'000'000'000'000, 1);
    log->delivered(b, stream_seq{i}, consumer_seq{i}, 1'700'000'000'000'000'000, 1);
  }
  CHECK(grown() < 2 * 3 * 1000 + 50);
  for (uint64_t i = 1; i <= 900; ++i) {
    log->acked(a, stream_seq{1000 + i});
    log->acked(b, stream_seq{i});
  }
  CHECK(grown() < 60);
}

TEST_CASE("consumer log: it stays small however much happens") {
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  const auto log = open(files);
  const auto a = log->create("a", "", 0);
  for (uint64_t i = 1; i <= 200'000; ++i) {
    log->delivered(a, stream_seq{i}, consumer_seq{i}, static_cast<int64_t>(1000 * i), 1);
    if (i > 100) log->acked(a, stream_seq{i - 100});
    if (i % 50 == 0) commit(*log);
    if (i % 1000 == 0) REQUIRE(size_of(files) <= 128 * 1024);
  }
  const auto all = open(files)->take_consumers();
  REQUIRE(all.size() == 1);
  CHECK(all[0].state.pending.size() == 100);
  CHECK(all[0].state.ack_floor == consumer_position{consumer_seq{199'900}, stream_seq{199'900}});
}

TEST_CASE("consumer log: random changes end as in the model") {
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(100)); ++seed) {
    CAPTURE(seed);
    memory_file_system files;
    REQUIRE(files.make_directory("s"));
    consumer_driver driver{files, seed};
    for (int i = 0; i < 5; ++i) {
      if (driver.pick(6) == 0)
        driver.key =
            std::make_shared<data_key>("k", i % 2 == 0 ? cipher_kind::aes : cipher_kind::chacha);
      REQUIRE(driver.open() == as_stored(driver.model));
      REQUIRE(driver.log->notes().empty());
      for (uint64_t n = driver.pick(5000); n > 0; --n) {
        driver.change();
        if (driver.pick(20) != 0) continue;
        if (const auto job = driver.take_job()) {
          REQUIRE(job->run());
          driver.log->committed(*job);
        }
      }
      if (const auto job = driver.take_job()) REQUIRE(job->run());
    }
  }
}

TEST_CASE("consumer log: a held message comes with a mark, which early releases refuse") {
  const auto has_mark = [](std::string_view log) {
    return log.at(log.find_last_not_of('\0')) == static_cast<char>(format::change::mark);
  };
  const bool holds = GENERATE(false, true);
  const pending_message message{stream_seq{1}, consumer_seq{1}, holds ? -2 : 2, holds ? 0U : 1U};
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  const auto log = open(files);
  log->delivered(log->create("C", "{}", 1), message.stream, message.consumer, message.time,
                 message.deliveries);
  commit(*log);
  CHECK(has_mark(*read_file(files, "s/consumers.log")) == holds);
  const std::vector<stored_consumer> read = open(files)->take_consumers();
  CHECK(read.at(0).state.pending == std::vector{message});
  CHECK(has_mark(encode_snapshot(read, 1, nullptr)) == holds);
}
