// Damage to any byte of a replica's segments is found, and mended with a peer's patches.
#include <random>
#include <string>
#include <vector>

#include "storage/replica/entry_applier.hpp"
#include "storage/replica/mending.hpp"
#include "storage/replica/patch.hpp"
#include "storage/segment/segment_check.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/replica_fixture.hpp"

namespace troupe::storage::test {
namespace {

struct mending_pair {
  /// Equal replicas with removals, copies and summaries; by the seed encrypted or compressed.
  explicit mending_pair(uint64_t seed) : random(seed), disk(seed), peer_disk(seed) {
    disk.is_cached = peer_disk.is_cached = true;
    if (seed % 3 == 0)
      own.options.key = std::make_shared<data_key>(std::string(32, 'k'), store_keys{}.cipher);
    own.options.random = [this] { return random(); };
    REQUIRE((own.open() && peer.open()));
    own.store->set_compression(seed % 4 == 0);
    peer.files->lead();
    for (uint64_t index = 1; index <= 40; ++index) {
      const stream_seq last =
          peer.store->append("s." + std::to_string(index % 5), {}, std::string(random() % 200, 'x'),
                             static_cast<int64_t>(index));
      if (random() % 3 == 0)
        (void)peer.store->remove(stream_seq{1 + random() % value(last)}, random() % 4 == 0);
      REQUIRE(own.files->apply(position(index), peer.files->take_entry(position(index)), true, {}));
      if (seed % 7 < 3 && index % 10 != 0) continue; // in batches
      if (random() % 8 == 0) own.compact();
      REQUIRE((own.write() && peer.write()));
    }
    reached = digest_of(*own.store);
    own.options.synced = reached.last;
  }

  void harm() {
    std::vector<std::string> paths = disk.paths();
    std::erase_if(paths, [](const std::string& path) { return !path.ends_with(".seg"); });
    if (paths.empty()) return;
    const std::string& path = paths[random() % paths.size()];
    const uint64_t size = read_file(disk, path)->find_last_not_of('\0') + 1;
    const uint64_t at = random() % std::max<uint64_t>(size, 1), how = random() % 6;
    if (how == 0) REQUIRE(disk.remove(path));
    else if (how == 1) REQUIRE((*disk.open(path))->truncate(at));
    else disk.flip(path, 8 * at + random() % 8);
  }

  std::vector<uint64_t> scrub() const {
    std::vector<uint64_t> damaged;
    for (const auto& in : own.store->segments()) {
      segment_check check(own.store->files(), in);
      check.run();
      if (check.has_found_damage()) damaged.push_back(check.number());
    }
    return damaged;
  }

  std::string fetch(sequence_range range, patch_content content) const {
    const auto patch = read_patch(*peer.store, range, content, {});
    REQUIRE((patch && !patch->is_lacking && patch->slice.next == end_of(range)));
    REQUIRE(check_patch(patch->slice.bytes, range, content));
    return patch->slice.bytes;
  }

  /// False: the disk has stopped.
  bool mend() {
    mending_order order;
    for (const segment_flaw& flaw : find_flaws(*own.store, reached)) {
      std::string fetched;
      for (const sequence_range& range : flaw.missing)
        fetched += fetch(range, patch_content::messages);
      if (!write_mended(own.store->files(), 0, flaw, fetched)) return false;
      order.mended.push_back(flaw.number);
    }
    return carry_out(own.store->files(), order) && own.open();
  }

  std::mt19937_64 random;
  faulty_file_system disk, peer_disk;
  test_replica own{disk, 1024}, peer{peer_disk, 4096};
  format::store_digest reached;
};

} // namespace

TEST_CASE("mending: a replica equals its peer again after any damage, and a crash in the middle") {
  for (uint64_t seed = 1; seed <= 600; ++seed) {
    INFO("seed " << seed);
    mending_pair f(seed);
    REQUIRE(f.scrub().empty());
    for (uint64_t count = 1 + seed % 5; count > 0; --count)
      f.harm();
    f.disk.kill();
    REQUIRE(carry_out(f.own.store->files(), {.suspects = f.scrub()}));
    REQUIRE(f.own.open());
    f.disk.stop_after = f.disk.calls() + f.random() % 60;
    (void)f.mend();
    f.disk.crash();
    REQUIRE(f.own.open());
    REQUIRE(f.mend());
    REQUIRE(find_flaws(*f.own.store, f.reached).empty());
    REQUIRE(*read_hole(f.disk, "s") == hole_kind::messages);

    REQUIRE(f.own.apply_slice(f.fetch({stream_seq{1}, 40}, patch_content::removals)));
    REQUIRE_FALSE(f.own.files->declare_whole(position(40)));
    REQUIRE((f.own.write() && close_hole(f.own.store->files(), false) && f.own.open()));
    REQUIRE(f.own.content().messages == f.peer.content().messages);
    REQUIRE(compare_digest(*f.own.store, f.reached));
    REQUIRE(f.own.store->recovery().notes.empty());
    REQUIRE(f.scrub().empty());
    REQUIRE(*read_hole(f.disk, "s") == hole_kind::none);
  }
}

TEST_CASE("mending: damage in the last synced job costs no other message of it") {
  for (const uint64_t segment_bytes : {1024, 1 << 20})
    for (uint64_t first = 1; first < 20; ++first) {
      INFO(segment_bytes << ' ' << first);
      faulty_file_system disk(1);
      test_replica one(disk, segment_bytes);
      REQUIRE(one.open());
      const auto body = [](uint64_t n) { return "<message " + std::to_string(n) + ">"; };
      for (uint64_t n = 1; n <= 20; ++n)
        one.options.synced = one.store->append("s", {}, body(n) + std::string(300, 'x'), 1);
      REQUIRE(one.write());
      const uint64_t count = 1 + first % 2;
      for (const std::string& path : disk.paths())
        for (uint64_t n = first; n < first + count; ++n)
          if (const size_t at = read_file(disk, path)->find(body(n)); at != std::string::npos)
            disk.flip(path, 8 * at);
      REQUIRE(one.open());
      CHECK(one.store->totals().messages == 20 - count);
      const sequence_range lost = one.store->recovery().lost.at(0);
      CHECK((lost.first == stream_seq{first} && end_of(lost) == stream_seq{first + count}));
    }
}

TEST_CASE("mending: a torn removal behind the last synced message is no damage") {
  faulty_file_system disk(1);
  test_replica one(disk, 4096);
  REQUIRE(one.open());
  for (const char* body : {"first", "second", "third"})
    one.options.synced = one.store->append("s", {}, body, 1);
  REQUIRE((one.write() && one.store->remove(stream_seq{2}, "s", false) && one.write()));
  disk.flip("s/1.seg", 8 * read_file(disk, "s/1.seg")->find_last_not_of('\0'));
  REQUIRE(one.open());
  CHECK(one.store->totals().messages == 3);
  CHECK(one.store->recovery().notes.empty());
}

TEST_CASE("mending: the summary of a segment with a damaged header hides no other damage") {
  faulty_file_system disk(1);
  test_replica one(disk, 1024);
  REQUIRE(one.open());
  for (const char letter : {'a', 'b', 'c'})
    one.store->append("s", {}, std::string(300, letter), 1);
  REQUIRE((one.write() && one.compact() && one.write() && disk.open("s/1000000000000001.idx")));
  disk.flip("s/1.seg", 0);
  disk.flip("s/1.seg", 8 * read_file(disk, "s/1.seg")->find("bbb"));
  REQUIRE(one.open());
  CHECK(find_flaws(*one.store, {}).at(0).missing.at(0).first == stream_seq{2});
}

TEST_CASE("mending: a lost first segment is missing also if the others have no frame left") {
  faulty_file_system disk(1);
  test_replica one(disk, 1024);
  REQUIRE(one.open());
  while (one.store->segments().size() < 2) {
    one.store->append("s", {}, std::string(600, 'x'), 1);
    REQUIRE(one.write());
  }
  const stream_seq second = one.store->segments()[1]->index.first();
  REQUIRE((disk.remove("s/1.seg") && (*disk.open("s/2.seg"))->truncate(140) && one.open()));
  const std::vector<sequence_range> missing = find_flaws(*one.store, {}).at(0).missing;
  REQUIRE(missing.size() == 1);
  CHECK((missing[0].first == stream_seq{1} && end_of(missing[0]) == second));
}

TEST_CASE("mending: a record that a flip has given an erased sequence is missing") {
  faulty_file_system disk(1);
  test_replica one(disk, 4096);
  REQUIRE(one.open());
  for (const char* body : {"first", "second", "third"})
    one.store->append("s", {}, body, 1);
  REQUIRE((one.write() && one.store->remove(stream_seq{3}, "s", true) && one.write()));
  const size_t record = read_file(disk, "s/1.seg")->find("sfirst") - format::record_bytes;
  disk.flip("s/1.seg", 8 * (record + 8) + 1);
  REQUIRE(one.open());
  CHECK(one.store->recovery().lost.at(0).first == stream_seq{1});
}

TEST_CASE("mending: a patch does not take an unknown sequence for a removed one") {
  faulty_file_system disk(1);
  test_replica one(disk, 4096);
  REQUIRE(one.open());
  one.store->append("a", {}, "first", 1);
  one.store->skip(4, 1);
  const std::vector<sequence_range> unknown{{stream_seq{3}, 2}};
  const auto ask = [&](uint64_t from) {
    const auto patch =
        read_patch(*one.store, {stream_seq{from}, 10 - from}, patch_content::messages, unknown);
    return std::pair{patch->is_lacking, static_cast<int>(value(patch->slice.next))};
  };
  CHECK(ask(1) == std::pair{false, 3});
  CHECK(ask(3) == std::pair{true, 5});
  CHECK(ask(5) == std::pair{false, 6});
  CHECK(ask(6) == std::pair{true, 10});
}

TEST_CASE("mending: a patch with other sequences or other effects is refused") {
  std::string message, gone;
  format::put_message(message, {stream_seq{5}, 1, "a", {}, "x"});
  format::put_gone(gone, {stream_seq{5}, 3});
  const sequence_range range{stream_seq{4}, 3};
  CHECK(check_patch(message, range, patch_content::messages) == 1U);
  CHECK_FALSE(check_patch(message + message, range, patch_content::messages));
  CHECK_FALSE(check_patch(message, {stream_seq{6}, 3}, patch_content::messages));
  CHECK_FALSE(check_patch(message, range, patch_content::removals));
  CHECK_FALSE(check_patch(gone, range, patch_content::removals));
  CHECK_FALSE(check_patch(message.substr(0, 9), range, patch_content::messages));
}

} // namespace troupe::storage::test
