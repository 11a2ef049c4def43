#include "storage/log/node_log.hpp"

#include <chrono>
#include <string>

#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/log_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;
using namespace std::chrono_literals;

namespace {

constexpr uint64_t log_seeds = troupe::test::rounds(20);

void vary_log(log_driver& node, uint64_t seed) {
  if (seed % 2 == 1) node.options.keys.key = "key";
  node.files.can_allocate = seed % 3 != 2;
}

/// After a crash the log has the last commit as a whole or not at all, and all before it.
void check_after_log_crash(log_driver& node) {
  node.open_sound();
  const bool has_last = node.holds(node.attempted);
  REQUIRE((has_last || node.holds(node.model)));
  for (auto& [id, group] : node.attempted) {
    const auto members = node.log->load(id).newest_members;
    REQUIRE((members == group.members || members == node.model[id].members));
    group.members = node.model[id].members = members;
  }
  if (has_last) node.model = node.attempted;
}

} // namespace

TEST_CASE("node_log: a crash after any disk call keeps each commit that returned", "[log]") {
  for (uint64_t seed = 0; seed < 3; ++seed) {
    bool has_stopped = true;
    for (uint64_t calls = 0; has_stopped; ++calls) {
      CAPTURE(seed, calls);
      log_driver node{seed, calls};
      vary_log(node, seed);
      node.files.stop_after = calls;
      has_stopped = !node.try_open();
      for (int i = 0; i < 30 && !has_stopped; ++i)
        has_stopped = !node.random_step();
      if (calls % 3 == 0) node.files.kill();
      else node.files.crash();
      check_after_log_crash(node);
      REQUIRE(node.random_step());
      node.crash_and_check();
    }
  }
}

TEST_CASE("node_log: crashes in a row, also during the start, are no damage", "[log]") {
  for (uint64_t seed = 0; seed < log_seeds; ++seed) {
    log_driver node{seed, seed};
    vary_log(node, seed);
    node.open();
    for (int round = 0; round < 25; ++round) {
      CAPTURE(seed, round);
      node.files.stop_after = node.files.calls() + node.random() % 80;
      while (node.random_step()) {
      }
      for (int starts = 0; starts < 2; ++starts) {
        // A process that ends leaves its writes unsynced for the next one.
        if (node.random() % 2 == 0) node.files.crash();
        node.files.stop_after = node.files.calls() + node.random() % 25;
        (void)node.try_open();
      }
      node.files.stop_after = UINT64_MAX;
      check_after_log_crash(node);
      if (round % 2 == 0) node.crash_and_check();
    }
  }
}

TEST_CASE("node_log: a commit is one sync, also for an entry larger than a part", "[log]") {
  log_driver node;
  node.options.part_bytes = 1 << 20;
  node.open();
  const uint64_t before = node.files.syncs;
  for (int i = 0; i < 500; ++i)
    REQUIRE(node.append(std::string(200, 'x')));
  CHECK(node.files.syncs - before == 500);
  REQUIRE(node.append(std::string(5 << 20, 'y')));
  node.crash_and_check();
}

TEST_CASE("node_log: a power cut takes only the last lazy commits, and is no damage", "[log]") {
  uint64_t losses = 0;
  for (uint64_t seed = 0; seed < 10 * log_seeds; ++seed) {
    CAPTURE(seed);
    log_driver node{seed, seed};
    vary_log(node, seed);
    node.options.part_bytes = 16 << 10;
    node.open();
    REQUIRE(node.append("first"));
    std::vector<log_model> possible{node.model};
    node.files.stop_after = node.files.calls() + node.random() % 80;
    for (bool runs = true; runs;) {
      const bool is_lazy = node.random() % 8 != 0;
      runs = bool{node.append(std::string(node.random() % 2000, 'x'), node.group, is_lazy)};
      if (runs && !is_lazy) possible.clear();
      possible.push_back(node.attempted);
    }
    node.files.crash();
    node.open_sound();
    const auto kept = std::ranges::find_if(possible, [&](auto& one) { return node.holds(one); });
    REQUIRE(kept != possible.end());
    losses += possible.end() - kept > 2 ? 1 : 0;
    node.model = *kept;
    REQUIRE(node.append("later"));
    node.crash_and_check();
  }
  CHECK(losses > 0);
}

TEST_CASE("node_log: a tick or a start syncs lazy commits, and then their loss is damage",
          "[log]") {
  log_driver node;
  node.options.part_bytes = 1 << 20;
  node.open();
  const uint64_t syncs = node.files.syncs, frames = node.log->frames();
  for (int i = 0; i < 50; ++i)
    REQUIRE(node.append("lazy", node.group, true));
  CHECK(node.files.syncs == syncs);
  CHECK(node.log->frames() == frames);
  SECTION("a tick") { REQUIRE(node.log->tick(node.now)); }
  SECTION("a start") { node.open_sound(); }
  CHECK(node.log->frames() >= frames + 50);
  node.crash_and_check();
  node.put("s/log/1.log", node.bytes_of("s/log/1.log").replace(4096, 512, 512, '\0'));
  node.open();
  CHECK(node.log->was_damaged());
}

TEST_CASE("node_log: a read ends with the entry that reaches its size", "[log]") {
  log_driver node;
  node.open();
  for (int i = 0; i < 5; ++i)
    REQUIRE(node.append(std::string(100, 'x')));
  const auto read = [&](uint64_t from, size_t bytes) {
    return node.log->read(node.group, raft::log_index{from}, bytes);
  };
  CHECK(read(1, 0)->size() == 1);
  CHECK(read(1, 200)->size() == 2);
  CHECK(read(1, 201)->size() == 3);
  CHECK(read(4, 1000)->size() == 2);
  CHECK(read(6, 1).error().code == errc::not_found);
}

TEST_CASE("node_log: a checkpoint beyond the entries stands in for them", "[log]") {
  log_driver node;
  node.open();
  REQUIRE(node.append("one"));
  log_write write{.group = node.group, .checkpoint = checkpoint_record{}};
  write.checkpoint->at = entry_at(9, 2, "").at;
  REQUIRE(node.commit({write}));
  node.model[node.group].entries.clear();
  CHECK(node.holds(node.model));
  REQUIRE(node.append("ten"));
  node.crash_and_check();
}

TEST_CASE("node_log: entries behind a gap are never acknowledged", "[log]") {
  log_driver node;
  node.open();
  REQUIRE(node.append("one"));
  log_write write{.group = node.group, .term_before = raft::term_number{1}};
  write.entries = {entry_at(3, 1, "three")};
  CHECK_FALSE(node.commit({write}));
  node.crash_and_check();
}

TEST_CASE("node_log: a failed sync is final, and the next start writes the frame again", "[log]") {
  log_driver node;
  node.open();
  node.files.drop_sync_after = node.files.calls();
  CHECK(node.append("one").error().code == errc::io_failed);
  CHECK(node.append("one").error().code == errc::io_failed);
  CHECK_FALSE(node.log->tick({}));
  node.model = node.attempted;
  node.open_sound();
  REQUIRE(node.holds(node.model));
  node.crash_and_check();
}

TEST_CASE("node_log: old parts go, and a checkpoint that stands still is no endless copy",
          "[log]") {
  log_driver node;
  node.open();
  const int stuck = GENERATE(1, 40);
  for (int i = 0; i < stuck; ++i)
    REQUIRE(node.append(std::string(1000, 's'), node.other));
  for (int i = 0; i < 300; ++i)
    REQUIRE((node.append(std::string(900, 'x')) && node.checkpoint()));
  CHECK(node.files.used() < 30'000 + stuck * 3000U);
  CHECK(node.files.read_bytes < 300 * 1536);
  const stored_group stored = node.log->load(node.group);
  CHECK(stored.entries.size() >= 5);
  CHECK(node.log->read(node.group, stored.before_entries.index, 1).error().code == errc::not_found);
  node.pass(400s);
  const uint64_t calls = node.files.calls();
  node.pass(1000s);
  CHECK(node.files.calls() == calls);
  node.crash_and_check();
}

TEST_CASE("node_log: erased and dropped entries leave the disk, also across a restart", "[log]") {
  log_driver node;
  node.options.part_bytes = 1 << 20;
  node.open();
  REQUIRE((node.append("secret") && node.append("kept", node.other)));
  const bool drops = GENERATE(false, true);
  if (drops) REQUIRE(node.commit({{.group = node.group, .drops_group = true}}));
  else REQUIRE(node.checkpoint(node.group, true));
  if (GENERATE(false, true)) node.crash_and_check();
  CHECK(node.files.contains("secret"));
  node.pass(drops ? 610s : 40s);
  node.files.crash();
  CHECK_FALSE(node.files.contains("secret"));
  node.crash_and_check();
  CHECK(node.log->groups().size() == (drops ? 1 : 2));
}

TEST_CASE("node_log: an idle log is small, also after many starts", "[log]") {
  log_driver node;
  node.options = {"s/log", "s/quarantine"};
  node.open();
  CHECK(node.files.used() < 1200 << 10);
  REQUIRE((node.append(std::string(3 << 20, 'x')) && node.checkpoint()));
  node.pass(290s);
  CHECK(node.files.used() > 3 << 20);
  node.pass(20s);
  CHECK(node.files.used() < 1200 << 10);
  node.options.part_bytes = 64 << 10;
  for (int i = 0; i < 100; ++i) {
    node.open_sound();
    node.pass(0s);
  }
  CHECK(node.paths_in("s/log").size() < 64);
}

TEST_CASE("node_log: on a full disk small writes go on, then wait for room", "[log]") {
  log_driver node;
  node.options.part_bytes = 16 << 10;
  node.open();
  const raft::membership members{{raft::node_id{1}}, {}};
  REQUIRE(node.commit({{.group = node.other, .newest_members = members}}));
  node.files.space = node.files.used();
  CHECK(is_no_space(node.append(std::string(100'000, 'x'))));
  while (!node.log->is_full())
    REQUIRE(node.append("small"));
  REQUIRE(node.commit({{.group = node.other, .drops_group = true}}));
  int small = 0;
  while (node.append("small"))
    ++small;
  CHECK(small >= 16);
  CHECK(is_no_space(node.append("small")));
  if (GENERATE(false, true)) node.open_sound();
  node.pass(2s);
  CHECK(node.holds(node.model));
  node.files.space = UINT64_MAX;
  node.pass(1s);
  CHECK_FALSE(node.log->is_full());
  REQUIRE(node.append(std::string(100'000, 'x')));
  node.crash_and_check();
}

TEST_CASE("node_log: a full disk retires the parts that are not needed", "[log]") {
  log_driver node;
  node.options.part_bytes = 16 << 10;
  node.options.parts_kept = 100;
  node.open();
  node.files.space = 200 << 10;
  while (!node.log->is_full())
    REQUIRE((node.append("small") && node.checkpoint()));
  node.pass(2s);
  CHECK_FALSE(node.log->is_full());
  CHECK(node.files.used() < 64 << 10);
  node.crash_and_check();
}

TEST_CASE("node_log: on a short volume it keeps only what is needed, also under load", "[log]") {
  uint64_t free = 1 << 30;
  log_driver node;
  node.options.part_bytes = 16 << 10;
  node.options.parts_kept = 100;
  node.options.volume =
      std::make_shared<volume_gauge>([&] { return volume_gauge::reading{free, 0}; });
  node.open();
  const auto used_after_load = [&] {
    for (int i = 0; i < 100; ++i)
      REQUIRE((node.append(std::string(4000, 'x')) && node.checkpoint()));
    return node.files.used();
  };
  CHECK(used_after_load() > 400'000);
  free = 6 << 20;
  CHECK(used_after_load() < 100'000);
  node.crash_and_check();
}

TEST_CASE("node_log: space that comes and goes loses nothing", "[log]") {
  for (uint64_t seed = 0; seed < log_seeds; ++seed) {
    CAPTURE(seed);
    log_driver node{seed, seed};
    vary_log(node, seed);
    node.open();
    for (int i = 0; i < 150; ++i) {
      if (i % 10 == 0) node.files.space = node.files.used() + node.random() % 8000;
      (void)node.random_step();
      REQUIRE(node.log->tick(node.now));
    }
    REQUIRE(node.holds(node.model));
    node.crash_and_check();
  }
}

TEST_CASE("node_log: a key is set later, changed, and required", "[log]") {
  log_driver node;
  node.open();
  REQUIRE(node.append("early"));
  node.options.keys.key = "first";
  node.crash_and_check();
  REQUIRE((node.append("later", node.other) && node.checkpoint(node.other)));
  node.pass(40s);
  for (const char* text : {"early", "later", "a state"})
    CHECK_FALSE(node.files.contains(text));

  for (const char* wrong : {"", "second"}) {
    node.options.keys.key = wrong;
    const auto paths = node.files.paths();
    CHECK(node.try_open().error().code == errc::unauthorized);
    CHECK(node.files.paths() == paths);
  }
  node.options.keys = {"second", "first", cipher_kind::aes};
  node.crash_and_check();
  node.options.keys.previous = "";
  node.crash_and_check();
}
