// Syncs side by side, and the zeros ahead of them.
#include "storage/files/sync_round.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <latch>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "storage/files/zeros_ahead.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::storage::test {
namespace {

using namespace std::chrono_literals;

struct scripted_file final : file {
  result<size_t> read_at(char*, size_t, uint64_t, wait_mode) override { return size_t{0}; }
  result<void> write_at(std::span<const iovec> pieces, uint64_t offset) override {
    writes.push_back({offset, offset});
    for (const iovec& piece : pieces)
      writes.back().second += piece.iov_len;
    return {};
  }
  result<void> sync_data() override { return ++syncs, on_sync(); }
  result<void> allocate(uint64_t, uint64_t) override { return {}; }
  result<void> truncate(uint64_t) override { return {}; }
  result<uint64_t> size() override { return uint64_t{0}; }

  std::function<result<void>()> on_sync = [] { return result<void>{}; };
  std::vector<std::pair<uint64_t, uint64_t>> writes;
  int syncs = 0;
};

struct scripted_files {
  explicit scripted_files(size_t count) : files(count) {
    for (scripted_file& one : files)
      all.push_back(&one);
  }
  std::deque<scripted_file> files;
  std::vector<file*> all;
};

} // namespace

TEST_CASE("sync round: sixteen syncs wait at the same time, each with its own result") {
  scripted_files round{max_parallel_syncs};
  std::latch all_begun{max_parallel_syncs};
  for (size_t i = 0; i < round.files.size(); ++i)
    round.files[i].on_sync = [&all_begun, i]() -> result<void> {
      all_begun.arrive_and_wait();
      if (i == 5) throw std::runtime_error("thrown");
      return i == 3 ? result<void>{error{errc::limit_exceeded, "full"}} : result<void>{};
    };
  std::vector<std::jthread> threads;
  const auto results =
      sync_side_by_side(round.all, [&](std::function<void()> work) { threads.emplace_back(work); });
  for (size_t i = 0; i < results.size(); ++i)
    CHECK(static_cast<bool>(results[i]) == (i != 3 && i != 5));
  CHECK(is_no_space(results[3]));
  CHECK(results[5].error().code == errc::io_failed);
}

TEST_CASE("sync round: it waits for no helper, and a late one syncs nothing") {
  scripted_files round{40};
  std::vector<std::function<void()>> late;
  const auto results =
      sync_side_by_side(round.all, [&](std::function<void()> work) { late.push_back(work); });
  CHECK(late.size() == max_parallel_syncs - 1);
  for (const auto& work : late)
    work();
  for (size_t i = 0; i < results.size(); ++i)
    CHECK((results[i] && round.files[i].syncs == 1));
}

TEST_CASE("zeros ahead: a step lasts for 32 syncs of up to 128 KiB") {
  const uint64_t bytes = GENERATE(uint64_t{16 << 10}, 128 << 10, (128 << 10) + 1);
  faulty_file_system files{1};
  scripted_file target;
  zeros_ahead zeros;
  uint64_t uncovered = 0;
  for (uint64_t end = bytes; end <= 336 * bytes; end += bytes) {
    if (target.writes.empty() || target.writes.back().second < end) ++uncovered;
    const size_t steps = target.writes.size();
    REQUIRE(zeros.before_sync(files, target, bytes, end, 1 << 30));
    if (target.writes.size() > steps) REQUIRE(target.writes.back().first >= end);
  }
  CHECK(uncovered == (bytes > zeros_ahead::max_sync_bytes ? 336 : 16));
  CHECK(target.writes.size() <= 11);
}

TEST_CASE("zeros ahead: they stay within the allocated space, and need a run of syncs") {
  faulty_file_system files{1};
  scripted_file target;
  zeros_ahead zeros;
  const bool pauses = GENERATE(false, true);
  for (uint64_t i = 1; i <= 20; ++i) {
    if (pauses && i == 10) zeros.end_run();
    REQUIRE(zeros.before_sync(files, target, 4096, i * 4096, 100'000));
  }
  REQUIRE(target.writes.size() == (pauses ? 0 : 1));
  if (!pauses) CHECK(target.writes[0].second == 98'304);
}

TEST_CASE("zeros ahead: a node writes 16 MB of them in a second") {
  zeros_budget budget;
  uint64_t granted = 0;
  for (std::chrono::nanoseconds now = 1h; now < 1h + 10s; now += 1ms)
    granted += budget.take(1 << 20, now);
  CHECK(granted > 160'000'000);
  CHECK(granted <= 160'000'000 + zeros_budget::max_saved_bytes);
}

} // namespace troupe::storage::test
