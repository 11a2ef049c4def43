#include <atomic>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "actors/raft/log_writer.hpp"
#include "storage/files/posix_file_system.hpp"
#include "test/catch.hpp"
#include "test/storage/log_driver.hpp"
#include "test/storage/temporary_directory.hpp"

using namespace troupe;

namespace {

storage::log_write write_of_entry(uint64_t group, uint64_t index, size_t bytes = 100) {
  storage::log_write write{.group = raft::group_id{group}};
  write.term_before = raft::term_number{index > 1 ? 1U : 0U};
  write.entries = {storage::test::entry_at(index, 1, std::string(bytes, 'x'))};
  return write;
}

result<std::vector<raft::log_entry>> read_from(raft::log_writer& writer, uint64_t group,
                                               uint64_t index) {
  const auto read = std::make_shared<std::promise<result<std::vector<raft::log_entry>>>>();
  writer.read(raft::group_id{group}, raft::log_index{index}, 1000,
              [read](auto entries) { read->set_value(std::move(entries)); });
  return read->get_future().get();
}

/// The disk is not made for threads: change it only while the writer has no work.
struct writer_on_faulty_disk : storage::test::log_driver {
  writer_on_faulty_disk() {
    open();
    writer = std::make_unique<raft::log_writer>(std::move(log));
  }
  std::unique_ptr<raft::log_writer> writer;
};

} // namespace

TEST_CASE("log_writer: threads write, read and load at once", "[log]") {
  const storage::test::temporary_directory folder;
  storage::posix_file_system files;
  const storage::log_options options{folder.path + "/log", folder.path + "/q", {}, false, 8192, 2};
  constexpr uint64_t count = 200;
  std::atomic<int> faults = 0;
  std::vector<uint64_t> answered(3);
  {
    raft::log_writer writer{std::move(*storage::node_log::open(files, options))};
    const auto work = [&](uint64_t group) {
      for (uint64_t i = 1; i <= count; ++i) {
        writer.write(write_of_entry(group, i), [&, group, i](const result<void>& how) {
          faults += !how || ++answered[group] != i;
        });
        if (i % 30 != 0) continue;
        writer.tick();
        faults += writer.load(raft::group_id{group}).entries.size() != i;
        const auto read = read_from(writer, group, i - 20);
        faults += !read || read->size() != 10;
      }
    };
    std::thread second{work, 2};
    work(1);
    second.join();
    writer.stop();
    writer.write(write_of_entry(1, count + 1), [&](const result<void>&) { ++faults; });
  }
  CHECK(faults == 0);
  CHECK(answered == std::vector<uint64_t>{0, count, count});
  CHECK((*storage::node_log::open(files, options))->load(raft::group_id{1}).entries.size()
        == count);
}

TEST_CASE_METHOD(writer_on_faulty_disk, "log_writer: writes that wait share a sync", "[log]") {
  std::promise<uint64_t> syncs;
  writer->write(write_of_entry(1, 1), [&](const result<void>&) {
    for (uint64_t i = 2; i < 9; ++i)
      writer->write(write_of_entry(1, i), {});
    writer->write(write_of_entry(1, 9), [&, before = files.syncs](const result<void>&) {
      syncs.set_value(files.syncs - before);
    });
  });
  CHECK(syncs.get_future().get() == 1);
  writer->stop();
}

TEST_CASE_METHOD(writer_on_faulty_disk, "log_writer: a write waits for room", "[log]") {
  files.space = files.used();
  std::promise<void> began;
  std::promise<bool> answer;
  std::atomic<int> dropped = 0;
  // One round takes all three, so that none is left to touch the disk after the load.
  writer->write(write_of_entry(1, 1), [&](const result<void>&) {
    writer->write(write_of_entry(1, 2), [&](const result<void>&) { began.set_value(); });
    writer->write(write_of_entry(1, 3, 50'000),
                  [&](const result<void>& how) { answer.set_value(bool{how}); });
    writer->write(write_of_entry(2, 1), [&](const result<void>&) { ++dropped; });
  });
  began.get_future().get();
  CHECK(writer->load(raft::group_id{2}).entries.empty());
  CHECK(writer->health().is_full);
  CHECK(writer->health().busy_for.count() > 0);
  files.space = UINT64_MAX;
  writer->tick();
  CHECK(answer.get_future().get());
  CHECK(writer->groups().size() == 1);
  CHECK_FALSE(writer->health().is_full);
  writer->stop();
  CHECK(dropped == 0);
}

TEST_CASE_METHOD(writer_on_faulty_disk, "log_writer: a failed log asks for a restart, given room",
                 "[log]") {
  const bool is_full = GENERATE(false, true);
  files.drop_sync_after = files.calls();
  writer->write(write_of_entry(1, 1), {});
  writer->groups();
  REQUIRE_FALSE(writer->health().failure.empty());
  CHECK_FALSE(writer->health().needs_restart);
  // A write that was queued after the end of another one is in a later round.
  const auto finish_tick = [this] {
    writer->tick();
    for (int round = 0; round < 2; ++round) {
      std::promise<void> answered;
      writer->write(write_of_entry(1, 1), [&](const result<void>&) { answered.set_value(); });
      answered.get_future().wait();
    }
    writer->groups();
  };
  if (is_full) {
    files.space = 0;
    finish_tick();
    CHECK_FALSE(writer->health().needs_restart);
    files.space = UINT64_MAX;
  }
  finish_tick();
  CHECK(writer->health().needs_restart);
}

TEST_CASE_METHOD(writer_on_faulty_disk, "log_writer: no write succeeds after an exception",
                 "[log]") {
  const auto failed_jobs = [] { return lane_board::report({})[lane_id("raft-log").index].failed; };
  const uint64_t failed_before = failed_jobs();
  files.throw_at = files.calls();
  std::vector<bool> answers;
  for (uint64_t i = 1; i <= 3; ++i) {
    writer->write(write_of_entry(1, i), [&](const result<void>& how) { answers.push_back(!!how); });
    CHECK(writer->groups().empty());
  }
  CHECK(answers == std::vector<bool>(3, false));
  CHECK(writer->health().failure == "thrown by the disk");
  CHECK(failed_jobs() == failed_before + 1);
}

TEST_CASE_METHOD(writer_on_faulty_disk, "log_writer: the writes behind one that throws get answers",
                 "[log]") {
  std::promise<void> has_thrown;
  std::atomic<int> throws = 0;
  std::vector<bool> answers;
  // One round takes both.
  writer->write(write_of_entry(1, 1), [&](const result<void>&) {
    writer->write(write_of_entry(1, 2), [&](const result<void>&) {
      if (++throws == 1) has_thrown.set_value();
      throw std::runtime_error("broken");
    });
    writer->write(write_of_entry(2, 1), [&](const result<void>& how) { answers.push_back(!!how); });
  });
  has_thrown.get_future().get();
  writer->stop();
  CHECK(throws == 1);
  CHECK(answers == std::vector<bool>{false});
}

TEST_CASE_METHOD(writer_on_faulty_disk, "log_writer: a failure answers all writes", "[log]") {
  files.fail_sync_after = files.calls();
  int failed = 0;
  for (uint64_t i = 1; i <= 3; ++i) {
    writer->write(write_of_entry(1, i), [&](const result<void>& how) { failed += !how; });
    CHECK(writer->groups().empty());
  }
  CHECK(failed == 3);
  CHECK(writer->health().failure == "input/output error");
}
