#include "storage/backup/backup_set.hpp"

#include <memory>
#include <string>
#include <vector>

#include "storage/backup/archive_documents.hpp"
#include "storage/backup/backup_key.hpp"
#include "storage/backup/part_chain.hpp"
#include "storage/backup/retention.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::storage::backup_set_test {
namespace {

using run_list = std::vector<uint64_t>;

/// Run n adds message n to a stream that keeps three.
result<void> add_run(const backup_set& set, uint64_t run, bool has_failure = false) {
  const backup_manifest first{1, {}, {{"A", "S", "{}"}}, {}};
  auto manifest = run == 1 ? first : set.read(run - 1);
  if (auto ok = manifest ? set.begin(run) : manifest.error(); !ok) return ok;
  saved_stream& stream = manifest->streams[0];
  stream_state state;
  state.messages = stream.messages = std::min<uint64_t>(run, 3);
  state.last_seq = stream.last_seq = run;
  state.first_seq = run + 1 - state.messages;
  std::string plain = archive_start(state, {}, 0), packed(s2_stream_start);
  append_archive_entry(plain, {stream_seq{run}, 1, "s", {}, "body"});
  append_archive_entry(plain, {});
  std::make_unique<s2_writer>()->append(packed, plain, s2_writer::effort::none);
  std::erase_if(stream.parts, [&](const backup_part& old) { return old.last < state.first_seq; });
  stream.parts.push_back({run, 1, 0, run, run, run});
  part_file_writer to(set, stream.parts.back());
  if (auto ok = to.add(packed); !ok) return ok;
  if (auto ok = to.finish(); !ok) return ok;
  if (run == 7)
    if (auto merged = merge_chain(set, stream, {run, 2})) stream = *merged;
  manifest->failed.assign(has_failure ? 1 : 0, {"A", "OTHER"});
  return set.commit(run, *manifest);
}

/// Requires that each of them can be read through.
run_list ended_runs(const backup_set& set) {
  run_list runs = set.run_folders().value();
  std::erase_if(runs, [&](uint64_t run) { return !set.has_ended(run).value(); });
  for (const uint64_t run : runs) {
    const auto manifest = set.read(run);
    REQUIRE(manifest);
    REQUIRE(check_chain(set, manifest->streams[0], [](stream_seq) {}));
  }
  return runs;
}

struct six_runs {
  explicit six_runs(uint64_t seed = 1, const run_list& failing = {})
      : files(seed), set(files, "b", seed % 2 == 0 ? "key" : "") {
    for (uint64_t run = 1; run <= 6; ++run)
      REQUIRE(add_run(set, run, std::ranges::count(failing, run) > 0));
  }
  test::faulty_file_system files;
  backup_set set;
};

} // namespace

TEST_CASE("backup set: a power cut at any call of a run and its freeing leaves whole runs") {
  for (uint64_t seed = 0, finished = 0; finished < 4; ++seed) {
    CAPTURE(seed);
    six_runs at(seed);
    at.files.stop_after = at.files.calls() + seed / 4;
    const bool is_confirmed = static_cast<bool>(add_run(at.set, 7));
    if (is_confirmed && free_old_runs(at.set, 1)) ++finished;
    at.files.crash();
    const uint64_t last = ended_runs(at.set).at(0);
    REQUIRE(last >= (is_confirmed ? 7U : 6U));
    if (last == 6) REQUIRE(add_run(at.set, 7));
    REQUIRE(free_old_runs(at.set, 1));
    CHECK(ended_runs(at.set) == run_list{7});
    CHECK(at.files.paths().size() == 2);
  }
}

TEST_CASE("backup set: a full disk fails a run and a merge, and not the freeing") {
  six_runs at;
  const auto paths = at.files.paths();
  at.files.space = 0;
  CHECK(is_no_space(add_run(at.set, 7)));
  CHECK(!merge_chain(at.set, at.set.read(6)->streams[0], {6, 2}));
  REQUIRE(at.set.discard(7));
  CHECK(at.files.paths() == paths);
  const uint64_t before = at.files.used();
  const auto freed = free_old_runs(at.set, 2);
  REQUIRE(freed);
  CHECK(freed->bytes == before - at.files.used());
  CHECK(ended_runs(at.set) == run_list{6, 5});
  CHECK(at.set.run_folders().value() == run_list{6, 5, 4, 3});
}

TEST_CASE("backup set: runs with failures push no complete run out") {
  const six_runs at(1, {4, 5, 6});
  REQUIRE(free_old_runs(at.set, 2));
  CHECK(ended_runs(at.set) == run_list{6, 5, 3, 2});
}

TEST_CASE("backup set: a held run stays, and so do the files of an unreadable one") {
  six_runs at;
  {
    const auto held = at.set.hold(2);
    CHECK(free_old_runs(at.set, 2)->in_use == run_list{2});
    CHECK(ended_runs(at.set) == run_list{6, 5, 2});
  }
  REQUIRE(at.files.flip(at.set.manifest_of(5), 0));
  const auto paths = at.files.paths();
  CHECK(!free_old_runs(at.set, 2));
  CHECK(at.files.paths() == paths);
  REQUIRE(free_old_runs(at.set, 1));
  CHECK(ended_runs(at.set) == run_list{6});
}

TEST_CASE("backup set: a key is the same however its file was saved") {
  const std::string a = "0123456789abcdef", b = "GHIJKLMNOPQR+/-_=", key = a + b;
  std::string wide = "\xFF\xFE";
  for (const char c : key + "\r\n")
    wide.append({c, '\0'});
  for (const std::string& file : {key, key + "\n", "\xEF\xBB\xBF" + key + "\r\n", wide,
                                  "\n\t" + key + "  \n\n", a + "\r" + b}) {
    const auto read = read_backup_key(file);
    REQUIRE(read);
    CHECK(*read == key);
  }
  const auto refuses = [](const std::string& file, std::string_view why) {
    return read_backup_key(file).error().context.starts_with(why);
  };
  CHECK(refuses(" \n", "it is empty"));
  CHECK(refuses(a, "it has fewer"));
  CHECK(refuses(key + "\r\n# of March", "line 2"));
  CHECK(refuses('"' + key + '"', "line 1"));
  CHECK(refuses(std::string(5000, 'a'), "it has more"));
}

} // namespace troupe::storage::backup_set_test
