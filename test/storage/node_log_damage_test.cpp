#include <chrono>
#include <string>

#include "protocol/compress/crc32c.hpp"
#include "protocol/raft/raft_message.hpp"
#include "storage/bytes.hpp"
#include "test/catch.hpp"
#include "test/storage/log_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

/// One part with the empty frame of the start, then three frames of three sectors, each an entry.
struct three_frames : log_driver {
  static constexpr size_t second = 2560, third = 4096, end = 5632;
  const std::string path = "s/log/1.log";

  three_frames() {
    options.part_bytes = 8192;
    open();
    for (const char c : {'a', 'b', 'c'})
      REQUIRE(append(std::string(1200, c)));
  }

  void overwrite(size_t from, size_t size, char with) {
    put(path, bytes_of(path).replace(from, size, size, with));
  }
  void cut(size_t size) { put(path, bytes_of(path).substr(0, size)); }

  void expect(bool is_damage, size_t entries) {
    for (const bool is_first : {true, false}) {
      open();
      CHECK(log->was_damaged() == (is_damage && is_first));
      CHECK(paths_in("s/quarantine").empty() != is_damage);
      const stored_group stored = log->load(group);
      CHECK(stored.entries.size() == entries);
      CHECK((entries == 0 || stored.checkpoint.has_value() == is_damage));
      CHECK(log->load(raft::meta_group).checkpoint.has_value() == is_damage);
      files.crash();
    }
  }
};

/// Several parts, some of them retired, with a confirmed last frame.
void fill_log(log_driver& node) {
  node.open();
  for (int i = 0; i < 40; ++i)
    REQUIRE(node.random_step());
  REQUIRE(node.log->confirm());
}

/// Each group is in doubt, and has only entries that can be read.
void check_doubt(log_driver& node) {
  const auto groups = node.log->groups();
  REQUIRE(std::ranges::count(groups, raft::meta_group) == 1);
  for (const raft::group_id id : groups) {
    const stored_group stored = node.log->load(id);
    REQUIRE((stored.checkpoint && stored.checkpoint->is_in_doubt));
    REQUIRE(stored.before_entries == stored.checkpoint->at);
    for (size_t i = 1; i <= stored.entries.size(); ++i)
      REQUIRE(node.log->read(id, stored.before_entries.index + i, 0));
  }
}

} // namespace

TEST_CASE_METHOD(three_frames, "node_log: the table of recovery", "[log]") {
  SECTION("zeros behind the last frame") { expect(false, 3); }
  SECTION("a last frame with a sector of zeros is torn") {
    overwrite(third + 512, 512, 0);
    expect(false, 2);
  }
  SECTION("a last frame without a head is torn") {
    overwrite(third, 512, 0);
    expect(false, 2);
  }
  SECTION("a last frame that breaks off is torn") {
    const size_t written = GENERATE(20, 64, 1100, 1535);
    overwrite(third + written, end - third - written, 0);
    expect(false, 2);
  }
  SECTION("a last frame with other bytes is damage") {
    overwrite(third + GENERATE(0, 20, 70, 600, 1500, 1535), 1, 'x');
    expect(true, 2);
    CHECK(paths_in("s/quarantine").size() == 1);
  }
  SECTION("zeros in a frame that was confirmed are damage") {
    if (GENERATE(false, true)) open();
    else pass(std::chrono::seconds{1});
    overwrite(third + GENERATE(0, 512), 512, 0);
    expect(true, 2);
  }
  SECTION("a bad frame before a good one ends the chain of entries") {
    overwrite(second + GENERATE(0, 512), 512, 0);
    const std::string damaged = bytes_of(path);
    expect(true, 1);
    CHECK(bytes_of(paths_in("s/quarantine").at(0)) == damaged);
  }
  SECTION("a file that was cut is damage") {
    if (GENERATE(false, true)) open();
    cut(third + GENERATE(0, 100, 512, 1024));
    expect(true, 2);
  }
  SECTION("a damaged header costs no entry") {
    overwrite(20, 1, 'x');
    expect(true, 3);
  }
  SECTION("the next part is missing") {
    REQUIRE(files.remove("s/log/2.log"));
    expect(true, 3);
  }
  SECTION("the members are missing") {
    REQUIRE(files.remove("s/log/members"));
    expect(true, 3);
  }
  SECTION("the whole log is missing") {
    REQUIRE(remove_tree(files, "s/log"));
    options.must_exist = GENERATE(false, true);
    expect(options.must_exist, 0);
  }
}

TEST_CASE_METHOD(three_frames, "node_log: lost members are rebuilt from sound parts", "[log]") {
  const bool is_in_doubt = GENERATE(false, true), is_part_damaged = GENERATE(false, true);
  raft::membership members{{raft::node_id{1}}, {}};
  log_write write{.group = other};
  write.checkpoint.emplace().members = members;
  write.checkpoint->is_in_doubt = is_in_doubt;
  if (GENERATE(false, true)) {
    members.voters.push_back(raft::node_id{2});
    write.entries.push_back(entry_at(1, 1, raft::encode_members(members)));
    write.entries.back().kind = raft::entry_kind::members;
  }
  write.newest_members = members;
  REQUIRE(commit({write}));
  REQUIRE(files.remove("s/log/members"));
  if (is_part_damaged) overwrite(second, 512, 0);
  for (int start = 0; start < 2; ++start) {
    open();
    if (is_in_doubt || is_part_damaged || members.voters.size() == 1)
      CHECK_FALSE(log->load(other).newest_members);
    else CHECK(log->load(other).newest_members == members);
    files.crash();
  }
}

TEST_CASE("node_log: a flip, a cut or a missing file is harmless or noticed", "[log]") {
  int noticed = 0;
  for (uint64_t seed = 0; seed < 300; ++seed) {
    log_driver node{seed % 10, seed};
    if (seed % 2 == 1) node.options.keys.key = "key";
    fill_log(node);
    node.random.seed(seed);
    const auto paths = node.paths_in("s/log");
    const std::string& path = paths[node.random() % paths.size()];
    CAPTURE(seed, path);
    const std::string bytes = node.bytes_of(path);
    if (seed % 3 == 0) node.files.flip(path, node.random());
    else if (seed % 3 == 1) node.put(path, bytes.substr(0, node.random() % bytes.size()));
    else REQUIRE(node.files.remove(path));
    node.open();
    if (!node.log->was_damaged()) {
      REQUIRE(seed % 3 != 2);
      REQUIRE(node.holds(node.model));
      continue;
    }
    ++noticed;
    check_doubt(node);
    if (!path.ends_with("members"))
      for (const auto& [id, group] : node.model)
        REQUIRE(node.log->load(id).newest_members == group.members);
    node.files.crash();
    node.open_sound();
    check_doubt(node);
  }
  CHECK(noticed > 200);
}

TEST_CASE("node_log: no crash during the repair hides damage or deletes its file", "[log]") {
  const int fault = GENERATE(0, 1, 2, 3);
  bool has_stopped = true;
  for (uint64_t calls = 0; has_stopped; ++calls) {
    CAPTURE(fault, calls);
    three_frames node;
    node.files.kill();
    if (fault == 0) node.overwrite(node.third + 600, 1, 'x');
    if (fault == 1) node.files.flip("s/log/members", 100);
    if (fault == 2) REQUIRE(node.files.remove("s/log/2.log"));
    if (fault == 3) REQUIRE(remove_tree(node.files, "s/log"));
    node.files.kill();
    node.files.stop_after = node.files.calls() + calls;
    has_stopped = !node.try_open();
    node.files.crash();
    node.open();
    check_doubt(node);
    CHECK(node.log->load(node.group).entries.size() == (fault == 0 ? 2 : fault == 3 ? 0 : 3));
    CHECK_FALSE(node.paths_in("s/quarantine").empty());
    node.open_sound();
  }
}

TEST_CASE_METHOD(three_frames, "node_log: damage that a read finds", "[log]") {
  std::string finding;
  options.on_damage = [&](const std::string& text) { finding = text; };
  open_sound();
  files.flip(path, (second + 600) * 8);
  CHECK(log->read(group, raft::log_index{1}, 10'000)->size() == 1);
  CHECK(log->read(group, raft::log_index{2}, 1).error().code == errc::io_failed);
  REQUIRE(checkpoint());
  CHECK(log->read(group, raft::log_index{2}, 1).error().code == errc::not_found);
  CHECK(finding == "s/log/1.log is damaged at byte 2624");
  CHECK(paths_in("s/quarantine") == std::vector<std::string>{"s/quarantine/log-0-1.log.damaged"});
}

TEST_CASE_METHOD(three_frames, "node_log: a newer format is refused by name", "[log]") {
  const std::string name = GENERATE("s/log/1.log", "s/log/2.log", "s/log/members");
  std::string bytes = bytes_of(name);
  const int known = name.ends_with("members") ? 2 : 1;
  bytes[8] = bytes[10] = static_cast<char>(known + 1);
  format::put(&bytes[12], crc32c(bytes.substr(0, 12)) ^ crc32c(bytes.substr(16, 496)));
  put(name, bytes);
  const auto paths = files.paths();
  CHECK(try_open().error().context
        == name + ": the file has format " + std::to_string(known + 1)
               + ", this release reads formats up to " + std::to_string(known));
  CHECK(files.paths() == paths);
}
