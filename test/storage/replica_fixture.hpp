// One replica of a stream for tests: its files, and what its owner does with them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "protocol/invariant.hpp"
#include "storage/replica/entry_applier.hpp"
#include "storage/replica/replica_files.hpp"

namespace troupe::storage::test {

inline raft::log_position position(uint64_t index, uint64_t term = 1) {
  return {raft::log_index{index}, raft::term_number{term}};
}

/// All that replicas at one index have in common.
struct replica_content {
  std::map<stream_seq, std::tuple<int64_t, std::string, std::string, std::string>> messages;
  stream_seq first{}, last{};
  uint64_t bytes = 0;
  int64_t last_time = 0;
  std::vector<stored_consumer> consumers;
  bool operator==(const replica_content&) const = default;
};

struct test_replica {
  test_replica(file_system& on, size_t segment_bytes) : disk(on) {
    options.directory = "s";
    options.segment_bytes = segment_bytes;
    options.recent_bytes = 0;
  }

  file_system& disk;
  store_options options;
  std::unique_ptr<stream_store> store;
  std::unique_ptr<consumer_log> log;
  std::optional<replica_files> files;
  uint64_t misses = 0; // of entries and snapshots

  result<void> open() {
    files.reset();
    if (auto done = disk.make_directory(options.directory); !done) return done;
    auto messages = stream_store::open(disk, options);
    if (!messages) return messages.error();
    auto consumers = consumer_log::open_replicated(disk, options.directory, options.key);
    if (!consumers) return consumers.error();
    store = std::move(*messages);
    log = std::move(*consumers);
    files.emplace(*store, *log);
    return {};
  }

  result<void> write(stream_store::durability when = stream_store::durability::now) const {
    if (const auto job = store->take_job(when)) {
      if (auto done = job->run(); !done) return done;
      store->committed(*job);
    }
    if (const auto job = log->take_job(when)) {
      if (auto done = job->run(); !done) return done;
      log->committed(*job);
    }
    return {};
  }

  /// True if there was a compaction to run.
  bool compact() const {
    while (store->has_settling_work())
      (void)store->wait_for_reads([this] { return store->settle(100).needs_read; });
    const auto copy = store->plan_compaction();
    if (!copy) return false;
    (void)copy->run();
    store->compacted(*copy);
    return true;
  }

  result<void> apply_slice(std::string_view slice, const apply_listener& listener = {}) {
    for (uint64_t progress = 0;;) {
      const auto step = files->apply_slice(slice, progress, listener);
      if (!step) return step.error();
      if (step->what == search_result::outcome::none) return {};
      if (step->what == search_result::outcome::needs_read) (void)store->prefetch(step->sequence)();
    }
  }

  /// Repeats a change of the files after each miss, which must have changed nothing.
  template <class F>
  result<void> change_whole(const F& change) {
    for (;; ++misses) {
      const auto before = std::pair{digest_of(*store), files->marks()};
      const result<std::optional<stream_seq>> missing = change();
      if (!missing || !*missing) return missing ? result<void>{} : missing.error();
      invariant(before == std::pair{digest_of(*store), files->marks()});
      if (auto done = store->prefetch(**missing)(); !done) return done;
    }
  }
  result<void> apply(raft::log_position at, std::string_view entry, bool compares,
                     const apply_listener& listener = {}) {
    return change_whole([&] { return files->apply(at, entry, compares, listener); });
  }
  result<void> install(raft::log_position at, std::string_view snapshot) {
    return change_whole([&] { return files->install(at, snapshot); });
  }

  replica_content content() const {
    const store_state now = store->totals();
    replica_content all{{}, now.first, now.last, now.bytes, now.last_time, files->entries()};
    std::string buffer;
    for (stream_seq at = now.first; at <= now.last; at = store->next_live(at + 1)) {
      const auto where = store->place_later(at)();
      if (!where) continue;
      if (const auto m = where->read(buffer, wait_mode::may_wait))
        all.messages.try_emplace(at, m->time, m->subject, m->headers, m->body);
    }
    return all;
  }
};

} // namespace troupe::storage::test
