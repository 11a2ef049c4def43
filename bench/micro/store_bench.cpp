// What a stored message costs its stream: storage/stream_store.hpp over a disk that takes no time.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include "storage/files/memory_file_system.hpp"
#include "storage/stream_store.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

constexpr int64_t batch = 500; // messages in one turn

/// Takes everything and keeps nothing.
class no_disk final : public file_system {
  class no_file final : public file {
    result<size_t> read_at(char*, size_t, uint64_t, wait_mode) override { return size_t{0}; }
    result<void> write_at(std::span<const iovec>, uint64_t) override { return {}; }
    result<void> sync_data() override { return {}; }
    result<void> allocate(uint64_t, uint64_t) override { return {}; }
    result<void> truncate(uint64_t) override { return {}; }
    result<uint64_t> size() override { return uint64_t{0}; }
  };

public:
  result<std::shared_ptr<file>> create(const std::string&) override {
    return std::shared_ptr<file>{std::make_shared<no_file>()};
  }
  result<std::shared_ptr<file>> open(const std::string& path) override { return create(path); }
  result<void> rename(const std::string&, const std::string&) override { return {}; }
  result<void> remove(const std::string&) override { return {}; }
  result<std::vector<directory_entry>> list(const std::string&) override {
    return std::vector<directory_entry>{};
  }
  result<void> make_directory(const std::string&) override { return {}; }
  result<void> sync_directory(const std::string&) override { return {}; }
  result<std::shared_ptr<void>> lock(const std::string&) override {
    return std::shared_ptr<void>{};
  }
};

struct stream {
  stream(file_system& files, medium kind) {
    store_options options;
    options.directory = "s";
    options.kind = kind;
    auto opened = stream_store::open(files, options);
    store = std::move(*opened);
  }
  void commit() {
    const auto job = store->take_job();
    if (!job || !job->run()) return;
    store->committed(*job);
  }
  std::unique_ptr<stream_store> store;
};

std::vector<std::string> some_subjects(int64_t count) {
  std::vector<std::string> subjects;
  subjects.reserve(static_cast<size_t>(count));
  for (int64_t i = 0; i < count; ++i)
    subjects.push_back("orders." + std::to_string(i * 7919 % count));
  return subjects;
}

/// With `keep` messages in the stream; each new one takes the place of the oldest.
void append_to(benchmark::State& state, file_system& files, medium kind, size_t keep) {
  stream s{files, kind};
  const std::vector<std::string> subjects = some_subjects(state.range(0));
  const std::string body(128, 'x');
  size_t next = 0;
  int64_t time = 0;
  for (auto _ : state) {
    for (int64_t i = 0; i < batch; ++i) {
      s.store->append(subjects[next], "", body, ++time);
      if (++next == subjects.size()) next = 0;
      if (const store_state now = s.store->state(); now.messages > keep)
        s.store->remove_before(now.first + 1).value();
    }
    s.commit();
  }
  state.SetItemsProcessed(state.iterations() * batch);
}

void append_without_disk(benchmark::State& state) {
  no_disk files;
  stream s{files, medium::disk};
  const std::vector<std::string> subjects = some_subjects(state.range(0));
  const std::string body(128, 'x');
  size_t next = 0;
  int64_t time = 0;
  for (auto _ : state) {
    for (int64_t i = 0; i < batch; ++i) {
      s.store->append(subjects[next], "", body, ++time);
      if (++next == subjects.size()) next = 0;
    }
    s.commit();
  }
  state.SetItemsProcessed(state.iterations() * batch);
}
BENCHMARK(append_without_disk)->Arg(1)->Arg(50)->Arg(10'000)->Arg(1'000'000);

void append_to_memory(benchmark::State& state) {
  memory_file_system files;
  (void)files.make_directory("s");
  append_to(state, files, medium::memory, 100'000);
}
BENCHMARK(append_to_memory)->Arg(1)->Arg(10'000);

/// As a key-value bucket with history 1.
void replace_last_value(benchmark::State& state) {
  memory_file_system files;
  (void)files.make_directory("s");
  stream s{files, medium::memory};
  const std::vector<std::string> subjects = some_subjects(state.range(0));
  const std::string body(128, 'x');
  size_t next = 0;
  for (auto _ : state) {
    for (int64_t i = 0; i < batch; ++i) {
      const auto old = s.store->subject(subjects[next]).value();
      s.store->append(subjects[next], "", body, 1);
      if (old) (void)s.store->remove(old->first, subjects[next]);
      if (++next == subjects.size()) next = 0;
    }
    s.commit();
    if (const auto copy = s.store->plan_compaction()) {
      (void)copy->run();
      s.store->compacted(*copy);
    }
  }
  state.SetItemsProcessed(state.iterations() * batch);
}
BENCHMARK(replace_last_value)->Arg(10'000)->Arg(1'000'000);

void read_in_order(benchmark::State& state) {
  memory_file_system files;
  (void)files.make_directory("s");
  stream s{files, medium::memory};
  for (int i = 0; i < 100'000; ++i)
    s.store->append("orders", "", std::string(128, 'x'), 1);
  s.commit();
  s.store->rest();
  stream_seq at{1};
  for (auto _ : state) {
    benchmark::DoNotOptimize(s.store->read(at));
    at = at == stream_seq{100'000} ? stream_seq{1} : at + 1;
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(read_in_order);

} // namespace
