// A store whose old messages are cold answers as the model does: with tiny segments and caches,
// changes during uploads, rewrites, and a power cut after each call.
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/index/group_list.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/cold_fixture.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

using cold_paths = std::map<std::string, int>;

class cold_run_of_seed {
public:
  cold_run_of_seed(uint64_t seed, cold_paths& paths)
      : files_(seed), driver_(files_, options_of(seed), 4 * seed + 2), paths_(paths) {
    REQUIRE(files_.make_directory("s"));
    driver_.has_rare_subjects = seed % 2 == 0;
    driver_.meanwhile = [this] {
      if (driver_.pick(12) == 0) keep_up();
      if (driver_.pick(12) == 0 && !is_uploading_) offload(0);
    };
    driver_.open();
  }

  void run(int steps) {
    for (int i = 0; i < steps; ++i) {
      CAPTURE(i);
      for (uint64_t n = driver_.pick(8) == 0 ? driver_.pick(60) : 0; n > 0; --n)
        driver_.append();
      driver_.change();
      if (driver_.pick(3) == 0) keep_up();
      if (driver_.pick(6) == 0) offload(driver_.pick(6));
      if (driver_.pick(20) == 0) rewrite();
      if (driver_.pick(10) == 0) delete_unused();
      if (driver_.pick(10) == 0) driver_.search_beside_changes();
      if (driver_.pick(15) == 0) driver_.compare_unsettled();
      if (driver_.pick(30) == 0) driver_.compare();
      if (driver_.pick(15) == 0) driver_.compact();
      if (driver_.pick(40) == 0) reopen();
      if (driver_.pick(25) == 0) cut_power();
      note_state();
    }
  }

private:
  store_options options_of(uint64_t seed) {
    store_options options;
    options.directory = "s";
    options.segment_bytes = seed % 4 == 1 ? 12'000 : 700 + seed * 7919 % 3000;
    options.recent_bytes = 0;
    options.cache = std::make_shared<page_cache>(seed % 5 == 0 ? 1 << 20 : 0);
    options.random = [n = std::make_shared<uint64_t>()] { return ++*n * 0x9e3779b97f4a7c15; };
    options.cold = std::make_shared<cold_access>(
        blobs_, std::make_shared<range_cache>(seed % 3 == 0 ? 1 << 20 : 40'000));
    return options;
  }
  stream_store& store() const { return *driver_.store; }

  void keep_up() {
    driver_.commit();
    const bool plans = driver_.pick(2) == 0 && !driver_.is_compacting;
    if (const auto work = plans ? driver_.plan() : nullptr) {
      REQUIRE(work->run());
      store().compacted(*work);
      driver_.commit();
    }
    const uint64_t reads = blobs_->reads;
    driver_.follow(store().settle(driver_.pick(40)));
    REQUIRE(blobs_->reads == reads);
  }

  /// Uploads a range, with so many changes between the snapshot and its end.
  void upload(uint64_t number, stream_seq first, stream_seq end, uint64_t changes) {
    const uint64_t salt = ++uploads_;
    const cold_row start{.name = "s/" + std::to_string(salt) + ".seg",
                         .number = number,
                         .first = first,
                         .salt = salt,
                         .secret = salt % 2 == 0 ? "secret" : ""};
    insist_cold(store(), [&] { return store().apply_cold(cold_order{start.name}); });
    driver_.commit();
    const auto built = build_object(store(), start, end);
    if (!built) return;
    REQUIRE(blobs_->put(start.name, built->object.bytes));
    is_uploading_ = true;
    for (; changes > 0; --changes)
      driver_.change();
    is_uploading_ = false;
    if (store().next_live(first) >= end) return;
    const uint64_t reads = blobs_->reads;
    insist_cold(store(), [&] { return store().store_cold(built->object, built->erasures); });
    REQUIRE(blobs_->reads == reads);
    REQUIRE_FALSE(store().cold_orders().contains(start.name));
    note_state();
  }

  void offload(uint64_t changes) {
    const stream_seq first = store().next_live(store().cold_end()), last = store().totals().last;
    if (first >= last) return;
    const stream_seq end = first + 1 + driver_.pick(std::min<uint64_t>(last - first, 40));
    upload(store().last_cold_row() + 1, first, end, changes);
  }

  void rewrite() {
    const auto in = store().segments()[driver_.pick(store().segments().size())];
    if (!in->cold || in->first() + 1 < store().marks().live || !in->file) return;
    const cold_row row = in->cold->object->row();
    ++paths_[in->messages > 0 ? "rewrite" : "emptied row"];
    if (in->messages > 0) return upload(row.number, row.first, row.end, driver_.pick(3));
    insist_cold(store(),
                [&] { return store().apply_cold(cold_order{row.name, cold_stage::unused}); });
  }

  /// If a row still needed one of these objects, the next comparison would not end.
  void delete_unused() {
    std::vector<std::string> names;
    for (const auto& [name, order] : store().cold_orders())
      names.push_back(name);
    for (const cold_stage stage : {cold_stage::ordered, cold_stage::deleted}) {
      for (const std::string& name : names) {
        if (stage == cold_stage::deleted) REQUIRE(blobs_->remove(name));
        insist_cold(store(), [&] { return store().apply_cold(cold_order{name, stage}); });
      }
      driver_.commit();
    }
    paths_["deletion"] += static_cast<int>(names.size());
  }

  void open_without_cold_store() {
    const uint64_t reads = blobs_->reads;
    driver_.open();
    REQUIRE(blobs_->reads == reads);
    REQUIRE((store().recovery().lost.empty() && store().recovery().notes.empty()));
  }

  void reopen() {
    driver_.commit();
    const stream_seq boundary = store().cold_end();
    open_without_cold_store();
    REQUIRE(store().cold_end() == boundary);
    driver_.compare();
    // Each object has a row or an order, so none can leak.
    auto named = store().cold_orders();
    for (const auto& in : store().segments())
      if (in->cold) named[in->cold->object->row().name];
    const auto all = blobs_->list("s");
    for (const blob_entry& one : *all)
      REQUIRE(named.contains("s/" + one.name));
  }

  /// Cuts the power within a job that moves the boundary and removes messages.
  void cut_power() {
    driver_.commit();
    offload(0);
    const stream_model before = driver_.model;
    is_uploading_ = true;
    const auto meanwhile = std::exchange(driver_.meanwhile, [] {});
    std::vector<stream_model> states{before};
    for (uint64_t n = driver_.pick(3); n > 0; --n)
      driver_.remove(driver_.some_sequence(), driver_.pick(3) == 0);
    states.push_back(driver_.model);
    if (const auto job = store().take_job()) {
      files_.stop_after = files_.calls() + driver_.pick(24);
      if (job->run()) states.erase(states.begin());
      else ++paths_["interrupted job"];
    }
    driver_.store.reset();
    files_.crash();
    open_without_cold_store();
    driver_.adopt_one_of(states);
    driver_.meanwhile = meanwhile;
    is_uploading_ = false;
  }

  void note_state() {
    const message_index& index = index_of(store());
    const segment& local = **index.first_local();
    paths_["many cold"] += index.first_local() - index.segments.begin() > 8 ? 1 : 0;
    paths_["cold chains"] += index.has_cold_chains() ? 1 : 0;
    if (local.cut > local.index.first()) ++paths_[local.is_paged() ? "cut paged" : "cut resident"];
    paths_["cold unsettled"] += index.is_unsettled() && index.segments.front()->cold ? 1 : 0;
    for (const auto& in : index.segments) {
      paths_["changed runs"] += in->cold && !in->cold->changed_runs.empty() ? 1 : 0;
      paths_["cold group list"] += in->cold && in->group && in->group->is_usable() ? 1 : 0;
    }
  }

  std::shared_ptr<faulty_blob_store> blobs_ = std::make_shared<faulty_blob_store>();
  faulty_file_system files_;
  stream_driver driver_;
  cold_paths& paths_;
  uint64_t uploads_ = 0;
  bool is_uploading_ = false;
};

} // namespace

TEST_CASE("cold storage: a store with cold messages does what the model does", "[cold]") {
  cold_paths paths;
  const char* const more = std::getenv("COLD_SEEDS");
  const uint64_t seeds =
      more != nullptr ? std::stoull(more) : static_cast<uint64_t>(troupe::test::rounds(24));
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    cold_run_of_seed{seed, paths}.run(250);
  }
  for (const char* path :
       {"many cold", "cold chains", "cut paged", "cut resident", "cold unsettled", "changed runs",
        "cold group list", "rewrite", "emptied row", "deletion", "interrupted job"}) {
    CAPTURE(path);
    CHECK((paths[path] > 0 || seeds < 24));
  }
}
