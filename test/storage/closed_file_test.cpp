// A file that was closed before its sync: the system may have dropped its writes without a word.
#include <memory>
#include <string>

#include "storage/group_commit.hpp"
#include "storage/journal.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::storage::test {
namespace {

/// A stream and its consumers, with changes that are written and not synced.
struct closed_files {
  closed_files() {
    files.set_descriptors(0);
    REQUIRE(files.make_directory("r/s"));
    store_options options;
    options.directory = "r/s";
    auto opened = stream_store::open(files, options);
    REQUIRE(opened);
    store = std::move(*opened);
    open_log();
    change("synced");
    REQUIRE(commit(stream_store::durability::now));
    for (const char* text : {"first", "second"}) {
      change(text);
      REQUIRE(commit(stream_store::durability::later));
      store->rest();
    }
    REQUIRE(files.open_files() == 0);
  }
  void open_log() {
    auto opened = consumer_log::open(files, "r/s", store->totals().last);
    REQUIRE(opened);
    log = std::move(*opened);
  }
  void change(const std::string& text) {
    store->append("a", "", text, 1);
    log->create(text, "{}", 1);
  }
  result<void> commit(stream_store::durability when, journal* shared = nullptr) {
    const auto messages = store->take_job(when);
    const auto consumers = log->take_job(when);
    commit_lane lane;
    commit_entry entry{&lane, messages.get(), consumers.get()};
    commit_group({&entry, 1}, shared);
    if (entry.how && messages) store->committed(*messages);
    if (entry.how && consumers) log->committed(*consumers);
    return entry.how;
  }
  /// The write-back of this text has failed, and its file has left the cache with the error.
  void lose(const std::string& path, std::string_view text) {
    const auto bytes = read_file(files, path);
    REQUIRE((bytes && bytes->find(text) != std::string::npos));
    REQUIRE(write_part(**files.open(path), bytes->find(text), std::string(text.size(), '\0')));
  }

  faulty_file_system files{1};
  std::unique_ptr<stream_store> store;
  std::unique_ptr<consumer_log> log;
};

} // namespace

TEST_CASE_METHOD(closed_files, "closed files: a sync fails if their writes are gone") {
  journal shared(files, "r", 1 << 20);
  journal* const used = GENERATE(false, true) ? &shared : nullptr;
  const std::string path = GENERATE("", "r/s/1.seg", "r/s/consumers.log");
  if (GENERATE(false, true)) open_log();
  if (!path.empty()) lose(path, GENERATE("first", "second"));
  if (GENERATE(false, true)) change("third");
  const result<void> how = commit(stream_store::durability::now, used);
  REQUIRE(static_cast<bool>(how) == path.empty());
  if (!how) CHECK(how.error().context == path + " has lost writes that were not synced yet");
}

TEST_CASE_METHOD(closed_files,
                 "closed files: only writes that were unsynced at the close are read back") {
  REQUIRE(commit(stream_store::durability::now));
  const bool stays_open = GENERATE(false, true);
  if (stays_open) files.set_descriptors(ample_descriptors);
  store->append("a", "", "third", 1);
  if (stays_open) REQUIRE(commit(stream_store::durability::later));
  const uint64_t reads = files.reads;
  REQUIRE(commit(stream_store::durability::now));
  CHECK(files.reads == reads);
}

} // namespace troupe::storage::test
