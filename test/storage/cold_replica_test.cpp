// A follower has the cold messages of its leader without a request to the cold store: by entries,
// after power cuts, by transfers while the leader goes on, and after damage.
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "protocol/codec/field_codec.hpp"
#include "storage/cold/cold_state.hpp"
#include "storage/index/index_file.hpp"
#include "storage/replica/comparison.hpp"
#include "storage/replica/mending.hpp"
#include "storage/replica/patch.hpp"
#include "storage/segment/segment_check.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/cold_fixture.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/replica_fixture.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

template <class T>
void require_success(const result<T>& how) {
  INFO((how ? "" : how.error().context));
  REQUIRE(how);
}

/// The follower's cold store is down, but for compare_bodies().
struct cold_pair {
  explicit cold_pair(uint64_t seed = 1)
      : random(seed), leader_disk(seed), follower_disk(seed + 1),
        leader(leader_disk, 900 + seed * 7919 % 3000),
        follower(follower_disk, 700 + seed * 31 % 5000) {
    for (test_replica* one : {&leader, &follower}) {
      one->options.pages = one->options.has_peers = true;
      one->options.cache = std::make_shared<page_cache>(seed % 3 == 0 ? 1 << 20 : 0);
      one->options.cold =
          std::make_shared<cold_access>(blobs, std::make_shared<range_cache>(40'000));
      if (seed % 4 == 0)
        one->options.key = std::make_shared<data_key>(one == &leader ? "a" : "b", cipher_kind::aes);
      require_success(one->open());
    }
    leader.files->lead();
  }

  uint64_t pick(uint64_t below) { return random() % below; }
  stream_store& led() const { return *leader.store; }

  // The leader.

  void end_entry() {
    if (leader.files->has_message_changes())
      entries.push_back(leader.files->take_entry(position(entries.size() + 1)));
  }
  /// Each miss ends the turn.
  void insist(const std::function<std::optional<stream_seq>()>& call) {
    require_success(led().wait_for_reads([&] {
      const auto missing = call();
      if (missing) end_entry();
      return missing;
    }));
  }
  void change_cold(const std::function<result<std::optional<stream_seq>>()>& call) {
    insist([&] {
      const auto missing = call();
      require_success(missing);
      return *missing;
    });
  }
  void order(const cold_order& one) {
    change_cold([&] { return led().apply_cold(one); });
  }
  void append(uint64_t count) {
    for (; count > 0; --count)
      led().append("s." + std::to_string(pick(1 + pick(9))), {}, std::string(pick(60), 'x'),
                   ++time);
  }
  void remove(stream_seq at, bool erase) {
    insist([&]() -> std::optional<stream_seq> {
      const auto gone = led().remove(at, erase);
      return gone || gone.error().code == errc::not_found ? std::nullopt : std::optional{at};
    });
  }
  void change() {
    const store_state now = led().totals();
    const stream_seq some = now.first + pick(now.last + 2 - now.first);
    const uint64_t kind = pick(40);
    if (kind < 8) return remove(some, kind < 2);
    if (kind < 11) {
      const stream_seq end =
          kind == 8 && pick(3) == 0 ? some : std::min(now.first + pick(6), now.last + 1);
      return insist([&] { return led().remove_before(end).needs_read; });
    }
    if (kind == 11) return led().skip(1 + pick(4), ++time);
    if (kind > 12) return append(1 + pick(6));
    purge_request request;
    request.filter = "s." + std::to_string(pick(9));
    request.keep = pick(3);
    while (!request.done)
      insist([&] { return led().purge(request, 5); });
  }
  void upload(uint64_t number, stream_seq first, stream_seq end, uint64_t changes) {
    cold_row start;
    start.salt = random() | 1;
    start.name = "s/" + std::to_string(start.salt) + ".seg";
    start.number = number;
    start.first = first;
    order({start.name});
    end_entry();
    require_success(leader.write());
    const auto built = build_object(led(), start, end);
    if (!built) return;
    REQUIRE(blobs->put(start.name, built->object.bytes));
    for (; changes > 0; --changes)
      change();
    if (led().next_live(first) >= end) return;
    end_entry();
    change_cold([&] { return led().store_cold(built->object, built->erasures); });
    end_entry();
  }
  void offload(uint64_t most, uint64_t changes) {
    const stream_seq first = led().next_live(led().cold_end()), last = led().totals().last;
    if (first < last)
      upload(led().last_cold_row() + 1, first, first + std::min(last - first, most), changes);
  }
  void tend_objects() {
    const auto in = led().segments()[pick(led().segments().size())];
    if (in->cold && in->file && in->cold->object->row().end > led().marks().live) {
      const cold_row row = in->cold->object->row();
      ++paths[in->messages > 0 ? "rewrite" : "emptied row"];
      if (in->messages > 0) upload(row.number, row.first, row.end, pick(3));
      else order({row.name, cold_stage::unused});
    }
    for (const auto& [name, one] : std::map{led().cold_orders()}) {
      if (one.stage == cold_stage::ordered) REQUIRE(blobs->remove(name));
      order({name, one.stage == cold_stage::ordered ? cold_stage::deleted : cold_stage::ordered});
    }
  }
  void lead(uint64_t turns) {
    for (; turns > 0; --turns) {
      for (uint64_t n = pick(5); n > 0; --n)
        change();
      if (pick(3) == 0) offload(1 + pick(40), pick(4));
      if (pick(8) == 0) tend_objects();
      end_entry();
      if (pick(2) == 0) require_success(leader.write());
      if (pick(6) == 0) leader.compact();
    }
  }

  // The follower.

  void offline(const std::function<void()>& work) {
    const uint64_t reads = blobs->reads;
    blobs->is_down = true;
    work();
    blobs->is_down = false;
    REQUIRE(blobs->reads == reads);
  }
  void follow(uint64_t most = UINT64_MAX) {
    offline([&] {
      for (; applied < entries.size() && most > 0; --most) {
        ++applied;
        CAPTURE(applied);
        require_success(
            follower.apply(position(applied), entries[applied - 1], applied > compares_after));
        if (pick(4) == 0) require_success(follower.write(stream_store::durability::later));
        if (pick(16) == 0) follower.compact();
        if (pick(30) == 0) checkpoint();
      }
    });
  }
  void checkpoint() {
    require_success(follower.write());
    checkpointed = applied;
  }
  void reopen() {
    offline([&] { require_success(follower.open()); });
    applied = checkpointed;
  }
  void cut_power() {
    follower_disk.stop_after = follower_disk.calls() + pick(16);
    if (!follower.write()) ++paths["interrupted job"];
    follower.files.reset();
    follower.store.reset();
    follower_disk.crash();
    reopen();
    REQUIRE(follower.store->recovery().notes.empty());
    paths["replay"] += value(follower.files->cold_mark()) > applied ? 1 : 0;
  }
  /// Gives the follower the leader's cold part, between two openings.
  void copy_cold_state(mending_order order = {hole_kind::none}) {
    auto state = decode_fields<cold_record>(encode_fields(led().cold_state())).value();
    state.number = follower.store->cold_log().record_number();
    state.progress.mark = raft::log_index{entries.size()};
    const stream_files files = follower.store->files();
    const auto missing = missing_cold_lists(files, state);
    for (const cold_list_id& id : *missing)
      require_success(replace_file(*files.system, files.list_path(id.salt),
                                   *led().cold_segment(id.row)->pages->bytes(led().files())));
    order.cold_state = std::make_shared<cold_record>(std::move(state));
    require_success(carry_out(files, order));
    reopen();
  }
  void get_cold_part(const std::optional<format::cold_range>& range) {
    if (!range || !follower.files->lacks(*range)) return;
    require_success(follower.write());
    copy_cold_state();
  }
  void transfer(uint64_t turns_between) {
    transfer_beside([&] { lead(pick(turns_between + 1)); });
  }
  /// The leader does `work` after the snapshot, and after each slice.
  void transfer_beside(const std::function<void()>& work) {
    const uint64_t at = entries.size();
    const stream_seq last = led().totals().last;
    const std::string snapshot = leader.files->snapshot();
    auto cold = format::find_cold_range(snapshot);
    work();
    get_cold_part(cold);
    for (stream_seq from{1}; from <= last; work()) {
      const stream_seq theirs = follower.store->totals().last;
      result<transfer_slice> slice = transfer_slice{};
      offline([&] {
        insist([&] {
          slice = leader.files->read_slice(from, theirs, last, 200);
          require_success(slice);
          require_success(add_sample(led(), from, theirs, *slice));
          return slice->next > from ? std::nullopt : slice->needs_read;
        });
        const auto found = compare_slice(*follower.store, slice->bytes, from, slice->next, true);
        REQUIRE(found->difference == "");
      });
      const auto range = format::find_cold_range(slice->bytes);
      if (range) cold = range;
      apply_slice(slice->bytes, range);
      from = slice->next;
    }
    get_cold_part(cold);
    offline([&] { require_success(follower.install(position(at), snapshot)); });
    applied = at;
    compares_after = entries.size();
    checkpoint();
  }
  void apply_slice(std::string_view bytes, const std::optional<format::cold_range>& range) {
    using enum search_result::outcome;
    search_result step{more};
    for (uint64_t progress = 0; step.what != none;) {
      offline([&] {
        if (step.what == needs_read) require_success(follower.store->prefetch(step.sequence)());
        const auto next = follower.files->apply_slice(bytes, progress, {});
        require_success(next);
        step = *next;
      });
      if (step.what != found) continue;
      ++paths["overtaken"];
      REQUIRE(follower.files->lacks(range.value()));
      get_cold_part(range);
    }
  }

  static std::map<std::string, std::pair<uint64_t, stream_seq>> subjects_of(test_replica& one) {
    while (one.store->has_settling_work())
      require_success(one.store->wait_for_reads([&] { return one.store->settle(100).needs_read; }));
    std::map<std::string, std::pair<uint64_t, stream_seq>> all;
    std::string from;
    const auto note = [&](std::string_view name, const subject_total& t) {
      all[std::string{name}] = {t.messages, t.last};
    };
    require_success(one.store->wait_for_reads(
        [&] { return one.store->subjects(">", from, 1000, note).needs_read; }));
    return all;
  }
  void compare() {
    follow();
    REQUIRE(digest_of(*follower.store) == digest_of(led()));
    const auto expected = subjects_of(leader);
    offline([&] { REQUIRE(subjects_of(follower) == expected); });
    // Whoever leads next knows each object, and deletes none that has messages.
    const auto rows_of = [](const stream_store& store, std::set<std::string>& named) {
      std::vector<std::string> rows;
      for (const cold_change& one : store.cold_state().changes)
        if (const auto* stored = std::get_if<cold_stored>(&one))
          rows.push_back(encode_fields(stored->row) + stored->removed.ranges);
        else named.insert(std::get<cold_order>(one).name);
      return rows;
    };
    std::set<std::string> own, theirs;
    REQUIRE(rows_of(*follower.store, own) == rows_of(led(), theirs));
    const auto objects = blobs->list("s");
    for (const blob_entry& one : *objects)
      REQUIRE(own.contains("s/" + one.name) == theirs.contains("s/" + one.name));
  }
  void compare_bodies() {
    compare();
    const auto own = follower.content().messages;
    REQUIRE(own.size() == led().messages());
    REQUIRE((own == leader.content().messages));
  }

  std::mt19937_64 random;
  std::shared_ptr<faulty_blob_store> blobs = std::make_shared<faulty_blob_store>();
  faulty_file_system leader_disk, follower_disk;
  test_replica leader, follower;
  std::vector<std::string> entries;
  uint64_t applied = 0, checkpointed = 0, compares_after = 0;
  int64_t time = 0;
  std::map<std::string, int> paths;
};

/// A follower with 200 messages, of which 90 are cold.
struct tiered_follower : cold_pair {
  tiered_follower() {
    append(200);
    for (int i = 0; i < 3; ++i)
      offload(30, 0);
    remove(stream_seq{40}, false);
    end_entry();
    follow();
    checkpoint();
    follower.store->rest();
    checkpoint();
  }
  void spoil(const std::string& path, uint64_t offset) {
    REQUIRE(write_part(**follower_disk.open(path), offset, "damage"));
  }
  /// Mends the follower's flaws with the leader's patches.
  void mend(const format::store_digest& reached) {
    mending_order order;
    for (const segment_flaw& flaw : find_flaws(*follower.store, reached)) {
      std::string fetched;
      for (const sequence_range& range : flaw.missing)
        for (stream_seq at = range.first; at < end_of(range);) {
          const auto patch =
              read_patch(led(), {at, end_of(range) - at}, patch_content::messages, {});
          REQUIRE_FALSE(format::find_cold_range(patch->slice.bytes));
          if (patch->slice.needs_read) require_success(led().prefetch(*patch->slice.needs_read)());
          fetched += patch->slice.bytes;
          at = patch->slice.next;
        }
      require_success(write_mended(follower.store->files(), 0, flaw, fetched));
      order.mended.push_back(flaw.number);
    }
    REQUIRE_FALSE(order.mended.empty());
    require_success(carry_out(follower.store->files(), order));
    reopen();
    REQUIRE(find_flaws(*follower.store, reached).empty());
  }
  std::shared_ptr<segment> cut_segment() const {
    return *std::ranges::find(follower.store->segments(), nullptr, &segment::cold);
  }
};

void require_paths(const std::map<std::string, int>& paths, uint64_t seeds,
                   std::initializer_list<const char*> names) {
  for (const char* name : names) {
    CAPTURE(name);
    CHECK((seeds < 12 || (paths.contains(name) && paths.at(name) > 0)));
  }
}

} // namespace

TEST_CASE("cold replica: a follower has its leader's rows, also after power cuts", "[cold]") {
  std::map<std::string, int> paths;
  const auto seeds = static_cast<uint64_t>(troupe::test::rounds(12));
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    cold_pair pair{seed};
    for (int round = 0; round < 40; ++round) {
      CAPTURE(round);
      pair.lead(1 + pair.pick(6));
      pair.follow(pair.pick(20));
      if (pair.pick(4) == 0) pair.cut_power();
      if (pair.pick(5) == 0) pair.compare();
    }
    pair.compare_bodies();
    for (const auto& [name, count] : pair.paths)
      paths[name] += count;
  }
  require_paths(paths, seeds, {"rewrite", "emptied row", "interrupted job", "replay"});
}

TEST_CASE("cold replica: a transfer copies no cold body while the leader goes on", "[cold]") {
  std::map<std::string, int> paths;
  const auto seeds = static_cast<uint64_t>(troupe::test::rounds(12));
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    cold_pair pair{seed};
    for (int round = 0; round < 8; ++round) {
      CAPTURE(round);
      pair.lead(1 + pair.pick(25));
      pair.transfer(pair.pick(6));
      pair.follow(pair.pick(10));
      if (pair.pick(2) == 0) pair.cut_power();
      if (pair.pick(3) > 0) pair.compare();
    }
    pair.compare_bodies();
    for (const auto& [name, count] : pair.paths)
      paths[name] += count;
  }
  require_paths(paths, seeds, {"rewrite", "overtaken", "replay"});
}

TEST_CASE_METHOD(tiered_follower, "cold replica: a transfer ends within a row that has gone since",
                 "[cold]") {
  append(20);
  end_entry();
  transfer_beside([&] {
    if (led().totals().last > stream_seq{220}) return;
    append(60);
    end_entry();
    offload(150, 0);
    REQUIRE(led().cold_end() == stream_seq{241});
    insist([&] { return led().remove_before(stream_seq{250}).needs_read; });
    end_entry();
  });
  compare_bodies();
  CHECK(follower.store->totals().first == stream_seq{250});
}

TEST_CASE_METHOD(tiered_follower, "cold replica: a row with other messages drops nothing",
                 "[cold]") {
  REQUIRE(follower.store->remove(stream_seq{100}, led().read(stream_seq{100})->subject));
  offload(30, 0);
  require_success(follower.apply(position(applied + 1), entries[applied], false));
  const auto how = follower.apply(position(applied + 2), entries[applied + 1], false);
  REQUIRE_FALSE(how);
  CHECK(how.error().code == errc::io_failed);
  CHECK(follower.store->cold_end() == stream_seq{91});
}

TEST_CASE_METHOD(tiered_follower, "cold replica: the digest tells rows apart", "[cold]") {
  format::store_digest other = digest_of(led());
  ++other.row_sum;
  std::string bytes;
  format::put_digest(bytes, other);
  CHECK_FALSE(follower.apply(position(applied + 1), bytes, true));
}

TEST_CASE_METHOD(tiered_follower, "cold replica: a peer replaces a damaged cold.log", "[cold]") {
  const std::string path = follower.store->files().cold_log_path();
  const auto scrub = [&] {
    segment_check check{follower.store->files(), cut_segment(),
                        follower.store->cold_log().durable_number()};
    check.run();
    return check.has_found_damage();
  };
  REQUIRE_FALSE(scrub());
  const uint64_t size = *(*follower_disk.open(path))->size();
  SECTION("damaged") { spoil(path, size / 2); }
  SECTION("short") { REQUIRE((*follower_disk.open(path))->truncate(size - 1)); }
  SECTION("missing") { REQUIRE(follower_disk.remove(path)); }
  CHECK(scrub());
  reopen();
  REQUIRE(follower.store->recovery().lacks_cold_log);
  lead(10);
  copy_cold_state();
  REQUIRE(follower.store->recovery().notes.empty());
  compare_bodies();
}

TEST_CASE_METHOD(tiered_follower, "cold replica: a peer replaces a list in an outage", "[cold]") {
  const std::string path = follower.store->files().list_path(follower.store->cold_segment(2)->salt);
  SECTION("its start") { spoil(path, 0); }
  SECTION("its subjects") { spoil(path, index_prefix::bytes + 8); }
  SECTION("missing") { REQUIRE(follower_disk.remove(path)); }
  blobs->is_down = true;
  require_success(follower.open());
  REQUIRE(follower.store->recovery().lacks_cold_log);
  copy_cold_state();
  compare_bodies();
}

TEST_CASE_METHOD(tiered_follower, "cold replica: mending keeps the cold messages", "[cold]") {
  append(12);
  end_entry();
  follow();
  checkpoint();
  const format::store_digest reached = digest_of(*follower.store);
  auto in = cut_segment();
  REQUIRE(in->cut > in->index.first());
  SECTION("of the segment that the boundary cuts") {}
  SECTION("of the segment that states the last record") { in = follower.store->segments().back(); }
  REQUIRE((*follower_disk.open(in->file->path))->truncate(in->end / 2));
  REQUIRE(remove_index(follower.store->files(), in->number));
  follower.options.synced = reached.last;
  reopen();
  mend(reached);
  follower.options.synced = {};
  reopen();
  CHECK(digest_of(*follower.store) == reached);
  compare_bodies();
}

TEST_CASE_METHOD(tiered_follower, "cold replica: the removal of rows comes with the cold mark",
                 "[cold]") {
  insist([&] { return led().remove_before(stream_seq{100}).needs_read; });
  end_entry();
  const sequence_range some{stream_seq{1}, 75};
  const std::string bytes = read_patch(led(), some, patch_content::removals, {})->slice.bytes;
  REQUIRE(check_patch(bytes, some, patch_content::removals));
  CHECK(format::find_cold_range(bytes).value().mark == leader.files->cold_mark());
  require_success(follower.apply_slice(bytes));
  compare_bodies();
}

TEST_CASE_METHOD(tiered_follower,
                 "cold replica: a patch has no cold message, and no removal of one", "[cold]") {
  insist([&] { return led().remove_before(stream_seq{35}).needs_read; });
  end_entry();
  const sequence_range all{stream_seq{1}, 200};
  offline([&] {
    const auto messages = read_patch(led(), all, patch_content::messages, {});
    CHECK(messages->slice.next == stream_seq{91});
    CHECK(format::find_cold_range(messages->slice.bytes).value().end == stream_seq{91});
    const auto removals = read_patch(led(), all, patch_content::removals, {});
    REQUIRE(check_patch(removals->slice.bytes, all, patch_content::removals));
    require_success(follower.apply_slice(removals->slice.bytes));
  });
  CHECK(follower.store->totals().first == stream_seq{31});
  compare_bodies();
}
