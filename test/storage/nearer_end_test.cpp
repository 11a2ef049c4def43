// Counts and searches that begin at the nearer end: their results beside changes, and their costs.
#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "storage/files/memory_file_system.hpp"
#include "storage/index/index_searches.hpp"
#include "storage/match_search.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"
#include "test/storage/store_probe.hpp"
#include "test/storage/stream_driver.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

/// A store with small segments. The observer's map of its messages is the model.
class followed_store {
public:
  explicit followed_store(uint64_t seed = 1) : dice_(seed) {
    REQUIRE(files_.make_directory("s"));
    store_options options;
    options.directory = "s";
    options.segment_bytes = 8192;
    store = std::move(*stream_store::open(files_, options));
    store->observe(&model);
  }

  uint64_t pick(uint64_t below) { return dice_() % below; }
  const message_index& index() const { return index_of(*store); }
  stream_seq near_end(uint64_t sequences) {
    return index().marks.next - std::min(pick(sequences), value(index().marks.next));
  }
  std::string some_subject() {
    return "e." + std::to_string(pick(3)) + "." + std::to_string(pick(3));
  }
  void append(const std::string& subject) {
    store->append(subject, "", "", 1);
    if (++appended_ % 50 == 0) REQUIRE(store->commit_here());
  }

  /// Most changes concern the stream's end, where a backward scan is.
  void change() {
    const uint64_t kind = pick(40);
    if (kind < 14) append(some_subject());
    else if (kind < 28) (void)store->remove(near_end(kind < 22 ? 12 : 600));
    else if (kind < 30) (void)store->subject(some_subject());               // may cut a chain
    else if (kind < 34) (void)store->messages_from("*.*.*", near_end(600)); // unlinks bridges
    else if (kind < 35) store->skip(pick(200), 1);
    else if (kind < 36)
      store->remove_before(pick(8) == 0 ? near_end(600) : index().marks.live + 3).value();
    else if (kind < 38) (void)store->settle(pick(50));
    else compact();
  }

  template <class F>
  uint64_t steps_of(const F& work) const {
    const uint64_t before = index().steps;
    work();
    return index().steps - before;
  }

  storage::test::following_observer model;
  std::unique_ptr<stream_store> store;

private:
  void compact() {
    REQUIRE(store->commit_here());
    const auto work = store->plan_compaction();
    if (!work) return;
    REQUIRE(work->run());
    store->compacted(*work);
    REQUIRE(store->commit_here());
  }

  memory_file_system files_;
  std::mt19937_64 dice_;
  uint64_t appended_ = 0;
};

std::vector<stream_seq> matches_in(const std::map<stream_seq, std::string>& messages,
                                   const subject_filters& filters, stream_seq from) {
  std::vector<stream_seq> found;
  for (auto at = messages.lower_bound(from); at != messages.end(); ++at)
    if (filters.matches(at->second)) found.push_back(at->first);
  return found;
}

/// Runs `check(s, filters, from)` on stores with bridges, gaps and copied segments.
template <class F>
void on_random_stores(const F& check) {
  const std::vector<std::vector<std::string>> all{{"e.1.*"}, {"e.*.2"},          {"e.0.0"}, {"e.>"},
                                                  {"e.0.>"}, {"e.2.>", "e.0.1"}, {"*.*.*"}};
  for (int seed = 1; seed <= troupe::test::rounds(20); ++seed) {
    followed_store s{static_cast<uint64_t>(seed)};
    for (int round = 0; round < 60; ++round) {
      while (s.index().messages() < 400)
        s.append(s.some_subject());
      const subject_filters filters{all[s.pick(all.size())]};
      const stream_seq from = std::max(s.near_end(500), s.index().marks.live);
      CAPTURE(seed, round, filters.texts(), value(from));
      check(s, filters, from);
    }
  }
}

} // namespace

TEST_CASE("nearer end: a count that hears of all changes is exact") {
  on_random_stores([](followed_store& s, const subject_filters& filters, stream_seq from) {
    message_count count{from};
    s.model.filters = &filters;
    s.model.count = &count;
    while (s.model.count != nullptr && !count.advance(s.index(), filters, 1 + s.pick(6)))
      s.change();
    if (std::exchange(s.model.count, nullptr) == nullptr) return; // the stream was emptied
    const auto expected = matches_in(s.model.subjects, filters, from);
    REQUIRE(count.messages() == expected.size());
    if (!expected.empty()) REQUIRE(count.first() <= expected.front());
  });
}

TEST_CASE("nearer end: a count without reports misses no message that stays") {
  on_random_stores([](followed_store& s, const subject_filters& filters, stream_seq from) {
    const stream_seq end = s.index().marks.next;
    const size_t before = matches_in(s.model.subjects, filters, from).size();
    message_count count{from, message_count::changes::unreported};
    while (!count.advance(s.index(), filters, 1 + s.pick(6)))
      s.change();
    auto stayed = matches_in(s.model.subjects, filters, std::max(from, s.index().marks.live));
    std::erase_if(stayed, [end](stream_seq one) { return one >= end; });
    REQUIRE(count.messages() >= stayed.size());
    REQUIRE(count.messages() <= before + (s.index().marks.next - end));
    if (!stayed.empty()) REQUIRE(count.first() <= stayed.front());
  });
}

TEST_CASE("nearer end: a search finds each match before its end, and nothing else") {
  on_random_stores([](followed_store& s, const subject_filters& filters, stream_seq from) {
    first_search search{s.index(), size_t{1} << s.pick(9)};
    while (!search.advance(s.index(), filters, from, 1 + s.pick(6))) {
      s.change();
      from = std::max(from + s.pick(2), s.index().marks.live);
    }
    const auto is_left_out = [&, end = search.end()](stream_seq one) {
      return one < from || one >= end || !s.store->contains(one);
    };
    auto found = search.take(), expected = matches_in(s.model.subjects, filters, from);
    std::erase_if(found, is_left_out);
    std::erase_if(expected, is_left_out);
    std::ranges::reverse(found);
    found.erase(std::unique(found.begin(), found.end()), found.end());
    REQUIRE(found == expected);
  });
}

TEST_CASE("nearer end: the cost does not grow with the messages at the other end") {
  const uint64_t messages = GENERATE(4000U, 40'000U);
  followed_store s;
  s.store->observe(nullptr);
  for (uint64_t i = 0; i < messages; ++i)
    s.append("e." + std::to_string(i % 2) + "." + std::to_string(i % 20));
  const stream_seq end = s.index().marks.next;
  const auto cost = [&](const char* filter, stream_seq from, uint64_t expected) {
    return s.steps_of([&] { CHECK(*s.store->messages_from(filter, from) == expected); });
  };
  CHECK(cost("e.1.*", end - 1000, 500) < 120);
  CHECK(cost("e.1.*", stream_seq{101}, (messages - 100) / 2) < 120);
  CHECK(cost("e.1.*", end - messages / 2, messages / 4) < 60 + messages / 32 + messages / 200);
  CHECK(cost("e.>", end - messages / 2, messages / 2) < 20);
  CHECK(s.steps_of([&] { CHECK(s.store->next("e.1.7", end - 1000, 1000).sequence == end - 993); })
        < 120);
}

TEST_CASE("nearer end: the scans of many counts take no more memory than the slots") {
  followed_store s;
  s.store->observe(nullptr);
  for (uint64_t i = 0; i < 8000; ++i)
    s.append("e." + std::to_string(i % 2));
  const subject_filters filters{{"*.1"}};
  std::vector<message_count> counts(300, message_count{stream_seq{4001}});
  long most = 0;
  while (!counts.empty())
    std::erase_if(counts, [&](message_count& one) {
      most = std::max(most, s.index().scans.use_count() - 1);
      const bool is_done = s.store->advance(one, filters, 16).is_done;
      if (is_done) CHECK(one.messages() == 2000);
      return is_done;
    });
  CHECK(most == 8000 / (4000 / 64) + 1);
}

TEST_CASE("nearer end: removals and appends do not send a count to the other end") {
  followed_store s;
  for (int i = 0; i < 20'000; ++i)
    s.append(i % 2 == 0 ? "a" : "b");
  const subject_filters filters{{"a"}};
  const stream_seq from = s.index().marks.next - 2000;
  message_count count{from};
  s.model.filters = &filters;
  s.model.count = &count;
  uint64_t steps = 0;
  for (bool is_done = false; !is_done;) {
    steps += s.steps_of([&] { is_done = count.advance(s.index(), filters, 1); });
    if (is_done) break;
    // The subject's last message becomes a bridge, and a walk unlinks it.
    const stream_seq last = *s.store->last_of("a");
    s.append("a");
    REQUIRE(s.store->remove(last));
    s.index().next_counted(from + 1996);
    s.store->remove_before(s.index().marks.live + 1).value();
  }
  CHECK(count.messages() == 1000);
  CHECK(steps < 1000);
  CHECK(s.index().unlinked_bridges() > 60);
}

TEST_CASE("nearer end: a chain may lose its last message at any step of a count") {
  const auto told = GENERATE(change_reports::reported, change_reports::unreported);
  const bool is_replaced = GENERATE(false, true);
  const subject_filters filters{{"a"}};
  for (int disturbed = 0; disturbed < 16; ++disturbed) {
    followed_store s;
    for (int i = 0; i < 200; ++i)
      s.append(i % 2 == 0 ? "a" : "b");
    message_count count{stream_seq{101}, told};
    s.model.filters = &filters;
    if (told == change_reports::reported) s.model.count = &count;
    for (int step = 0; !count.advance(s.index(), filters, 1); ++step) {
      if (step != disturbed) continue;
      if (is_replaced) s.append("a");
      REQUIRE(s.store->remove(stream_seq{199}));
      s.index().next_counted(stream_seq{197}); // unlinks the bridge, if a message follows it
      REQUIRE(s.store->subject("a").value());  // cuts the chain, if none does
    }
    CAPTURE(is_replaced, disturbed);
    if (told == change_reports::unreported) CHECK(count.messages() >= 49);
    else CHECK(count.messages() == matches_in(s.model.subjects, filters, stream_seq{101}).size());
  }
}

TEST_CASE("nearer end: a filter counts by segments only if it covers all subjects") {
  const std::string other = GENERATE("e", "e-", "e/", "ee.1", "d.1", "f");
  followed_store s;
  for (const std::string& subject : {std::string{"e.1"}, other, std::string{"e.2.x"}})
    s.append(subject);
  CHECK(*s.store->messages_from("e.>", stream_seq{1}) == 2);
  REQUIRE(s.store->remove(stream_seq{2}));
  CHECK(*s.store->messages_from("e.*", stream_seq{1}) == 1);
  CHECK(*s.store->messages_from("e.1.>", stream_seq{1}) == 0);
}
