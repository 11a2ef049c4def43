// Three replicas on faulty disks, by seed. The log is a vector: an entry is committed once it is in
// it. Each replica has to equal what the leader of the time had at the index that it has applied.
#include <array>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/consumer_model.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/replica_fixture.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

using durability = stream_store::durability;
using path_counts = std::map<std::string, int>;

struct member {
  explicit member(uint64_t seed) : disk(seed), replica(disk, 300 + seed * 7919 % 3000) {
    replica.options.key = test_key(seed);
    replica.options.random = [salts = std::make_shared<std::mt19937_64>(seed)] {
      return (*salts)();
    };
    replica.options.pages = seed % 2 == 0;
    replica.options.cache = std::make_shared<page_cache>(0);
    if (seed % 4 == 0) replica.options.withholds_page = withhold_pages(seed, 5);
  }

  faulty_file_system disk;
  test_replica replica;
  uint64_t applied = 0;

  // What the log of its node has.
  uint64_t checkpoint = 0;
  file_marks checkpoint_marks;
  bool is_receiving = false;
  uint64_t exact_from = 0; // the index of the last slice
};

class group {
public:
  group(uint64_t seed, path_counts& counts)
      : random_(seed), counts_(counts), consumers_(unused_, seed),
        members_{member{3 * seed}, member{3 * seed + 1}, member{3 * seed + 2}} {
    if (seed % 3 == 0) leader().replica.options.first = stream_seq{uint64_t{1} << 40};
    if (seed % 6 == 1) leader().replica.options.first = stream_seq{INT64_MAX};
    for (member& one : members_)
      start(one);
    leader().replica.files->lead();
    commit();
  }

  void run(int steps) {
    for (; steps > 0; --steps) {
      member& follower = members_[(leader_ + 1 + pick(2)) % 3];
      if (pick(6) == 0) follower.disk.stop_after = follower.disk.calls() + pick(25);
      const uint64_t what = pick(20);
      if (what < 8) turn();
      else if (what < 15 && !follower.is_receiving) survive(follower, follow(follower, pick(8)));
      else if (what < 19) survive(follower, transfer(follower));
      else change_leader(follower);
    }
    for (member& one : members_) {
      one.disk.stop_after = ~uint64_t{0};
      while (one.is_receiving)
        REQUIRE(transfer(one));
    }
    for (member& one : members_) {
      REQUIRE(follow(one, entries_.size()));
      REQUIRE(checkpoint(one));
      counts_["missed page"] += one.replica.misses > 0 ? 1 : 0;
      survive(one, false);
      counts_["paged"] += one.replica.store->segments().front()->is_paged() ? 1 : 0;
      REQUIRE(one.replica.content() == contents_.back());
      // A crash may bring back a segment that was removed as a whole, until the next job.
      REQUIRE(one.replica.write());
      for (const std::string& tag : erased_)
        REQUIRE_FALSE(one.disk.contains(tag));
    }
  }

private:
  uint64_t pick(uint64_t below) { return random_() % below; }
  member& leader() { return members_[leader_]; }

  static std::string tag_of(stream_seq sequence) {
    return "message " + std::to_string(value(sequence)) + "th.";
  }

  static void fetch(const stream_store& store, std::optional<stream_seq> missing) {
    if (missing) (void)store.prefetch(stream_seq{*missing})();
  }

  void change_messages(stream_store& store) {
    const store_state now = store.totals();
    const stream_seq some = now.first + pick(std::min<uint64_t>(now.last + 1 - now.first, 200) + 3);
    const uint64_t what = pick(40);
    time_ += static_cast<int64_t>(pick(10)) - 2;
    if (what == 0) {
      store.skip(pick(8) == 0 ? uint64_t{1} << 33 : 1 + pick(100), time_);
    } else if (what < 10) {
      const stream_seq sequence = what < 6 ? some : now.last;
      const bool erases = pick(4) == 0;
      const auto gone = store.remove(sequence, erases);
      if (gone && erases) erasing_.push_back(tag_of(sequence));
      if (!gone) fetch(store, sequence);
    } else if (what == 10) {
      fetch(store, store.remove_before(pick(4) == 0 ? some : now.first + pick(3)).needs_read);
    } else if (what == 11 && pick(3) == 0) {
      purge_request request;
      request.filter = test_filters()[pick(test_filters().size())];
      request.keep = pick(2);
      fetch(store, store.purge(request, 1 + pick(20)));
    } else {
      store.append(test_subjects()[pick(test_subjects().size())],
                   pick(3) == 0 ? "NATS/1.0\r\n\r\n" : "",
                   tag_of(now.last + 1)
                       .append(pick(30) == 0 ? 2000 : pick(30), static_cast<char>(pick(256))),
                   time_);
    }
  }

  void change() {
    test_replica& replica = leader().replica;
    for (uint64_t n = pick(8); n > 0; --n)
      change_messages(*replica.store);
    consumers_.log.swap(replica.log);
    for (uint64_t n = pick(2) * pick(60); n > 0; --n)
      consumers_.change();
    consumers_.log.swap(replica.log);
  }

  void commit() {
    member& one = leader();
    one.applied = entries_.size() + 1;
    entries_.push_back(one.replica.files->take_entry(position(one.applied, term_)));
    terms_.push_back(term_);
    contents_.push_back(one.replica.content());
    erased_.insert(erased_.end(), erasing_.begin(), erasing_.end());
    erasing_.clear();
    REQUIRE(log_content(contents_.back().consumers).consumers == as_stored(consumers_.model));
    REQUIRE(tidy(one));
  }

  void turn() {
    change();
    commit();
  }

  /// Everything but entries that happens to the files. False if the disk has stopped.
  bool tidy(member& one) {
    const test_replica& replica = one.replica;
    const uint64_t what = pick(12);
    if (what == 0) {
      replica.store->shrink();
      replica.log->shrink(true);
    }
    if (what == 1) replica.store->rest();
    if (what == 2) replica.store->tidy(0);
    if (what > 2 && what < 7) counts_["compaction"] += replica.compact() ? 1 : 0;
    if (what == 7 && !one.is_receiving) return checkpoint(one);
    return what == 8 || replica.write(durability::later);
  }

  static bool checkpoint(member& one) {
    if (!one.replica.write()) return false;
    one.checkpoint = one.applied;
    one.checkpoint_marks = one.replica.files->marks();
    return true;
  }

  bool follow(member& one, uint64_t count) {
    for (; count > 0 && one.applied < entries_.size(); --count) {
      const uint64_t i = one.applied++;
      const bool is_exact = one.applied >= one.exact_from;
      const auto done = one.replica.apply(position(one.applied, terms_[i]), entries_[i], is_exact);
      INFO("entry " << one.applied << ": " << (done ? "" : done.error().context));
      REQUIRE(done);
      if (!tidy(one)) return false;
    }
    const file_marks marks = one.replica.files->marks();
    if (one.applied >= std::max({one.exact_from, value(marks.messages.index),
                                 value(marks.consumers.index), uint64_t{1}})) {
      REQUIRE(one.replica.content() == contents_[one.applied - 1]);
      ++counts_["comparison"];
    }
    return true;
  }

  /// It may also be given up in the middle.
  bool transfer(member& one) {
    const uint64_t index = entries_.size();
    const replica_files& source = *leader().replica.files;
    const std::string snapshot = source.snapshot();
    const stream_seq last = leader().replica.store->totals().last;
    const store_state theirs = one.replica.store->totals();
    one.is_receiving = true;
    for (stream_seq from = theirs.first; from <= last;) {
      if (pick(3) == 0) turn();
      const auto slice = source.read_slice(from, theirs.last, last, pick(3000));
      INFO((slice ? "" : slice.error().context));
      REQUIRE(slice);
      fetch(*leader().replica.store, slice->needs_read);
      one.exact_from = entries_.size();
      REQUIRE(one.replica.apply_slice(slice->bytes));
      from = slice->next;
      if (!tidy(one)) return false;
      if (pick(40) == 0) return true;
    }
    REQUIRE(one.replica.install(position(index, terms_[index - 1]), snapshot));
    one.applied = index;
    one.exact_from = std::max(one.exact_from, index);
    if (!checkpoint(one)) return false;
    one.is_receiving = false;
    ++counts_["transfer"];
    return true;
  }

  void start(member& one) {
    // Encrypts an existing store.
    if (!one.replica.options.key && pick(10) == 0) one.replica.options.key = test_key(3);
    one.disk.stop_after = pick(4) == 0 ? one.disk.calls() + pick(10) : ~uint64_t{0};
    if (!one.replica.open()) {
      one.disk.crash();
      REQUIRE(one.replica.open());
    }
    one.disk.stop_after = ~uint64_t{0};
    one.replica.store->set_compression(pick(3) == 0);
    REQUIRE(one.replica.store->recovery().lost.empty());
    REQUIRE(one.replica.log->notes().empty());
    const file_marks marks = one.replica.files->marks();
    REQUIRE(marks.messages.index >= one.checkpoint_marks.messages.index);
    REQUIRE(marks.consumers.index >= one.checkpoint_marks.consumers.index);
    for (const raft::log_position mark : {marks.messages, marks.consumers})
      if (const uint64_t index = value(mark.index); index > 0)
        REQUIRE(mark == position(index, terms_.at(index - 1)));
    one.applied = one.checkpoint;
  }

  void survive(member& one, bool is_alive) {
    if (is_alive) return;
    ++counts_[one.is_receiving ? "crash in a transfer" : "crash"];
    if (pick(4) == 0) one.disk.kill();
    else one.disk.crash();
    start(one);
    // The entries that it lacks may be in the log after all.
    if (pick(3) == 0) one.is_receiving = false;
  }

  void change_leader(member& next) {
    next.disk.stop_after = ~uint64_t{0};
    if (next.is_receiving) return;
    REQUIRE(follow(next, entries_.size()));
    member& old = leader();
    if (pick(2) == 0) {
      old.replica.files->follow();
    } else {
      change(); // never committed
      erasing_.clear();
      (void)old.replica.files->take_entry(position(entries_.size() + 1, term_));
      (void)old.replica.store->take_job();
      (void)old.replica.log->take_job();
      start(old);
    }
    leader_ = static_cast<size_t>(&next - members_.data());
    ++term_;
    next.replica.files->lead();
    consumers_.adopt(next.replica.files->content().consumers);
    ++counts_["change of leader"];
  }

  std::mt19937_64 random_;
  path_counts& counts_;
  faulty_file_system unused_{0};
  consumer_driver consumers_; // borrows the leader's log
  std::array<member, 3> members_;
  size_t leader_ = 0;
  uint64_t term_ = 1;
  int64_t time_ = 1000;
  std::vector<std::string> erased_, erasing_; // tags of messages: committed, and staged
  // By index, from 1.
  std::vector<std::string> entries_;
  std::vector<uint64_t> terms_;
  std::vector<replica_content> contents_;
};

} // namespace

TEST_CASE("replica: followers equal their leader after crashes, transfers and changes of leader") {
  path_counts counts;
  for (int seed = 1; seed <= troupe::test::rounds(40); ++seed) {
    CAPTURE(seed);
    group{static_cast<uint64_t>(seed), counts}.run(200);
  }
  for (const char* path : {"comparison", "compaction", "transfer", "crash", "crash in a transfer",
                           "change of leader", "missed page"}) {
    CAPTURE(path);
    CHECK(counts[path] > 0);
  }
}
