// A store whose old segments are paged answers as the model does: with tiny segments, a cache of
// one page, paging in the middle of searches, and index files that go bad.
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/segment/segment_check.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

using paged_paths = std::map<std::string, int>;

class paged_run {
public:
  paged_run(uint64_t seed, paged_paths& paths)
      : files_(seed), driver_(files_, options_of(seed, paths), 4 * seed + 2), paths_(paths),
        spoils_(seed % 3 == 0) {
    REQUIRE(files_.make_directory("s"));
    driver_.has_rare_subjects = seed % 2 == 0;
    driver_.meanwhile = [this] {
      if (driver_.pick(8) == 0) keep_up();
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
      if (driver_.pick(5) == 0) remove_last();
      if (driver_.pick(10) == 0) remove_planned();
      if (driver_.pick(10) == 0) driver_.search_beside_changes();
      if (driver_.pick(15) == 0) driver_.compare_unsettled();
      if (driver_.pick(30) == 0) driver_.compare();
      if (driver_.pick(20) == 0) driver_.store->rest();
      if (driver_.pick(15) == 0) driver_.compact();
      if (spoils_ && driver_.pick(10) == 0) spoil_an_index();
      if (spoils_ && driver_.pick(10) == 0) spoil_a_group_list();
      if (driver_.pick(50) == 0) reopen();
      note_state();
    }
  }

private:
  static store_options options_of(uint64_t seed, paged_paths& paths) {
    store_options options;
    options.directory = "s";
    options.segment_bytes = seed % 4 == 1 ? 12'000 : 700 + seed * 7919 % 3000;
    options.recent_bytes = 0;
    options.cache = std::make_shared<page_cache>(seed % 5 == 0 ? 1 << 20 : 0);
    options.random = [n = std::make_shared<uint64_t>()] { return ++*n * 0x9e3779b97f4a7c15; };
    options.on_bad_index = [&paths, spoils = seed % 3 == 0](const std::string&) {
      REQUIRE(spoils);
      ++paths["bad index"];
    };
    return options;
  }

  /// Writes, compacts and pages a little, and changes no message.
  void keep_up() {
    driver_.commit();
    const bool plans = driver_.pick(2) == 0 && !driver_.is_compacting;
    if (const auto work = plans ? driver_.plan() : nullptr) {
      REQUIRE(work->run());
      driver_.store->compacted(*work);
      driver_.commit();
    }
    driver_.follow(driver_.store->settle(driver_.pick(40)));
  }

  stream_seq some_last() {
    const auto state = driver_.model.subject(test_subjects()[driver_.pick(test_subjects().size())]);
    return state ? state->last : driver_.some_sequence();
  }

  void remove_last() {
    const stream_seq last = some_last();
    paths_["paged last"] += last < index_of(*driver_.store).resident_from() ? 1 : 0;
    driver_.remove(last, driver_.pick(8) == 0);
  }

  /// As a follower applies an entry. The model goes ahead, and so chooses each next last message.
  void remove_planned() {
    using kind = planned_removal::kind;
    stream_store& store = *driver_.store;
    std::vector<planned_removal> all;
    const stream_seq next = driver_.model.next;
    const stored added{test_subjects()[driver_.pick(test_subjects().size())], "", "new",
                       driver_.model.last_time};
    driver_.ever[driver_.model.append(added)] = added;
    for (uint64_t n = driver_.pick(6); n > 0; --n) {
      const stream_seq one = driver_.pick(3) == 0 ? driver_.some_sequence() : some_last();
      if (driver_.model.remove(one).messages > 0)
        all.push_back({kind::message, one, driver_.ever.at(one).subject});
    }
    const stream_seq front = store.marks().live + driver_.pick(8) * driver_.pick(2);
    driver_.model.remove_before(front);
    all.push_back({kind::front, front});
    if (const stream_seq gone = front - driver_.pick(2); driver_.pick(4) == 0)
      all.push_back({kind::erasure, gone - 1});
    const auto change = [&] {
      REQUIRE(store.append(added.subject, "", added.body, added.time) == next);
      for (const planned_removal& one : all)
        if (one.what == kind::message) REQUIRE(store.remove(one.sequence, one.subject));
        else if (one.what == kind::front) REQUIRE_FALSE(store.remove_before(front).needs_read);
        else REQUIRE_FALSE(store.erase_removed(one.sequence));
    };
    while (const auto missing = store.with_pages_for(all, change)) {
      ++paths_["missed plan"];
      driver_.fetch(missing);
    }
  }

  /// Only while its segment will stay: with both gone, the store has to be opened anew.
  void spoil_an_index() {
    stream_store& store = *driver_.store;
    const auto in = store.segments()[driver_.pick(store.segments().size())];
    const std::string path = store.files().index_path(in->number);
    if (!in->is_paged() || !in->has_summary || in->new_pages || !files_.open(path)
        || !store.can_plan_compaction() || store.is_unsettled())
      return;
    const bool is_removed = driver_.pick(3) == 0;
    if (is_removed) REQUIRE(files_.remove(path));
    else files_.flip(path, driver_.pick(1 << 20));
    if (is_removed && driver_.pick(2) == 0) return reopen();
    if (is_removed || driver_.pick(2) == 0) meet_bad_index(*in);
    if (driver_.pick(3) == 0) return reopen();
    if (in->file && !in->pages->successor() && !in->pages->is_in_memory() && !files_.open(path))
      return reopen();
    segment_check{store.files(), in}.run();
    keep_up();
    if (const auto work = store.plan_compaction()) {
      REQUIRE(work->run());
      store.compacted(*work);
    }
  }

  void spoil_a_group_list() {
    const auto& all = driver_.store->segments();
    const std::shared_ptr<group_list> list = all[driver_.pick(all.size())]->group;
    if (!list || !list->is_usable()) return;
    if (driver_.pick(3) > 0) files_.flip(list->whole.file->path, driver_.pick(1 << 20));
    else REQUIRE(remove_file(files_, list->whole.file->path));
    meet_bad_index(list->whole);
    paths_["bad group list met"] += list->is_dropped() ? 1 : 0;
  }

  /// Has searches and removals from the middle go on without any page of that index in memory.
  void meet_bad_index(const segment& in) {
    const index_file_ptr index = in.pages;
    driver_.options().cache->forget(index->number());
    driver_.store->rest();
    const auto meanwhile = std::exchange(driver_.meanwhile, [] {});
    switch (driver_.pick(4)) {
    case 0:
      driver_.purge();
      break;
    case 1:
      remove_planned();
      break;
    case 2:
      driver_.search_beside_changes();
      break;
    default:
      driver_.compare_unsettled();
    }
    driver_.compare(); // settles before a job can delete the segment
    driver_.meanwhile = meanwhile;
    paths_["bad page met"] += index->successor() ? 1 : 0;
  }

  void reopen() {
    driver_.commit();
    driver_.options().pages = driver_.pick(6) != 0;
    driver_.open();
    REQUIRE((driver_.store->recovery().lost.empty() && driver_.store->recovery().notes.empty()));
    REQUIRE((driver_.options().pages || !driver_.store->is_paged()));
    driver_.options().pages = true;
    driver_.store->set_paging(true);
    driver_.compare();
    for (const auto& in : driver_.store->segments())
      if (spoils_ && in->is_paged()) segment_check{driver_.store->files(), in}.run();
    static_cast<void>(driver_.store->plan_compaction());
  }

  void note_state() {
    const message_index& index = index_of(*driver_.store);
    const segment& first = *index.segments.front();
    paths_["many paged"] += index.first_resident() - index.segments.begin() > 8 ? 1 : 0;
    paths_["unchaining"] += index.is_unchaining() ? 1 : 0;
    paths_["unchaining and unsettled"] += index.is_unchaining() && index.is_unsettled() ? 1 : 0;
    paths_["index outlives segment"] += first.keeps_index_file ? 1 : 0;
    for (const auto& in : index.segments)
      if (in->group && in->group->is_usable())
        ++paths_[in->group->is_exact(index) ? "exact group list" : "inexact group list"];
    paths_["paged copy"] += first.is_paged() && first.pages->is_in_memory() ? 1 : 0;
  }

  faulty_file_system files_;
  stream_driver driver_;
  paged_paths& paths_;
  bool spoils_;
};

} // namespace

TEST_CASE("paging: a paged store does what the model does") {
  paged_paths paths;
  const auto seeds = static_cast<uint64_t>(troupe::test::rounds(24));
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    paged_run{seed, paths}.run(250);
  }
  for (const char* path :
       {"many paged", "unchaining", "unchaining and unsettled", "paged copy",
        "index outlives segment", "paged last", "missed plan", "bad index", "bad page met",
        "exact group list", "inexact group list", "bad group list met"}) {
    CAPTURE(path);
    CHECK((paths[path] > 0 || seeds < 24));
  }
}
