// Storage on the real disk, in a folder below TMPDIR: the start of a large stream, and a group
// commit of many small ones.
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include "storage/files/posix_file_system.hpp"
#include "storage/journal.hpp"
#include "storage/stream_store.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

template <class T>
void must(const T& done) {
  if (!done) std::abort();
}

struct scratch_store {
  scratch_store() { must(::mkdtemp(root.data())); }
  ~scratch_store() { (void)remove_tree(files, root); }

  std::unique_ptr<stream_store> open(int64_t number, size_t segment_bytes = 0) {
    store_options options;
    options.directory = root + "/" + std::to_string(number);
    options.segment_bytes = segment_bytes;
    must(files.make_directory(options.directory));
    auto opened = stream_store::open(files, options);
    must(opened);
    return std::move(*opened);
  }

  posix_file_system files;
  std::string root = std::filesystem::temp_directory_path() / "troupe-bench-XXXXXX";
};

/// Messages of 128 B, each on its own subject. Segments shrink with the stream, so that every size
/// merges as many summaries as 10 million messages do.
void start(benchmark::State& state) {
  scratch_store disk;
  const int64_t count = state.range(0), stride = state.range(1) != 0 ? 618'033'989 : 1;
  auto store = disk.open(0, static_cast<size_t>((32 << 20) * count / 10'000'000));
  const std::string body(128, 'x');
  for (int64_t i = 1; i <= count; ++i) {
    store->append("orders." + std::to_string(i * stride % count) + ".eu.new", "", body, i);
    if (i % 10'000 != 0) continue;
    if (const auto work = store->plan_compaction()) {
      must(work->run());
      store->compacted(*work);
    }
    must(store->commit_here());
  }
  std::unique_ptr<stream_store> opened;
  for (auto _ : state)
    opened = disk.open(0);
  must(opened->totals().subjects == static_cast<uint64_t>(count));
}
BENCHMARK(start)
    ->ArgsProduct({{1'000'000, 10'000'000}, {0, 1}})
    ->ArgNames({"messages", "shuffled"})
    ->Iterations(1)
    ->Unit(benchmark::kMillisecond);

/// One message for each stream.
void group_commit(benchmark::State& state) {
  scratch_store disk;
  journal shared{disk.files, disk.root};
  std::vector<std::unique_ptr<stream_store>> stores;
  for (int64_t i = 0; i < state.range(0); ++i)
    must(stores.emplace_back(disk.open(i))->commit_here());
  const std::string body(128, 'x');
  for (auto _ : state) {
    std::vector<std::shared_ptr<write_job>> jobs;
    for (const auto& store : stores) {
      store->append("orders", "", body, 1);
      must(jobs.emplace_back(store->take_job())->write());
      if (state.range(1) != 0) jobs.back()->offer(shared);
    }
    shared.commit();
    for (size_t i = 0; i < jobs.size(); ++i) {
      must(jobs[i]->sync() && jobs[i]->finish());
      stores[i]->committed(*jobs[i]);
    }
  }
}
BENCHMARK(group_commit)
    ->ArgsProduct({{2, 8, 128}, {0, 1}})
    ->ArgNames({"streams", "journal"})
    ->UseRealTime()
    ->Unit(benchmark::kMillisecond);

} // namespace
