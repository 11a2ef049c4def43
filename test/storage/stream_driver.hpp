// Does the same random things to a store and to the model, and compares the two.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "storage/files/file_system.hpp"
#include "storage/match_search.hpp"
#include "storage/stream_store.hpp"
#include "test/catch.hpp"
#include "test/storage/store_probe.hpp"
#include "test/storage/stream_model.hpp"

namespace troupe::storage::test {

inline const std::vector<std::string>& test_subjects() {
  static const std::vector<std::string> all{
      "a",           "a.b",         "a.b.c",       "a.c",          "b",
      "orders.1.eu", "orders.2.eu", "orders.3.us", "orders.10.eu", "z." + std::string(300, 'x'),
      "kv.1",        "kv.2"};
  return all;
}

inline const std::vector<std::string>& test_filters() {
  static const std::vector<std::string> all{">",           "a.>",  "a.*",      "*.b",
                                            "orders.*.eu", "kv.1", "orders.>", "*.*.*",
                                            "a",           "none", "none.*",   "z.*"};
  return all;
}

/// None, ChaCha or AES.
inline data_key_ptr test_key(uint64_t seed) {
  if (seed % 5 < 3) return nullptr;
  return std::make_shared<data_key>("key", seed % 5 == 3 ? cipher_kind::chacha : cipher_kind::aes);
}

/// Knows the messages of a store only from what it is told, and tells a count under way.
struct following_observer final : store_observer {
  std::map<stream_seq, std::string> subjects;
  const subject_filters* filters = nullptr;
  message_count* count = nullptr;
  bool was_emptied = false;

  void on_append(stream_seq s, std::string_view subject) override {
    subjects[s] = subject;
    if (count != nullptr && filters->matches(subject)) count->on_append(s, subject);
  }
  void on_remove(stream_seq s, std::string_view subject) override {
    if (std::exchange(was_emptied, false) && subjects.empty()) return;
    REQUIRE(subjects.at(s) == subject);
    subjects.erase(s);
    if (count != nullptr && filters->matches(subject)) count->on_remove(s, subject);
  }
  void before_remove_before(stream_seq) override {}
  size_t on_settled(std::string_view subject, std::span<const stream_seq> gone) override {
    for (const stream_seq s : gone)
      on_remove(s, subject);
    return 0;
  }
  size_t on_settled_span(std::string_view subject, const message_span& gone) override {
    std::vector<stream_seq> all;
    for (auto at = subjects.lower_bound(gone.first); at != subjects.end() && at->first <= gone.last;
         ++at)
      if (at->second == subject) all.push_back(at->first);
    REQUIRE(all.size() == gone.messages);
    return on_settled(subject, all);
  }
  void on_emptied() override {
    subjects.clear();
    count = nullptr;
    was_emptied = true;
  }
};

/// The seed also chooses the cipher, whether segments are compressed, and whether they are paged.
class stream_driver {
public:
  stream_driver(file_system& files, store_options options, uint64_t seed)
      : model(options.kind), files_(files), options_(std::move(options)), random_(seed) {
    model.next = options_.first;
    options_.key = test_key(seed);
    if (seed % 4 >= 2) {
      options_.pages = true;
      options_.group_size = 2 + seed / 4 % 3;
      if (!options_.cache) options_.cache = std::make_shared<page_cache>(seed % 3 * 5000);
      if (seed % 4 == 3) options_.withholds_page = withhold_pages(seed, 6);
    }
    compress = seed % 7 >= 4 || seed == 1;
  }

  stream_model model;
  std::map<stream_seq, stored> ever; // each message that was appended
  std::unique_ptr<stream_store> store;
  int compactions = 0;
  bool compress = false;
  bool is_compacting = false, has_rare_subjects = false;
  /// Runs between the steps of a search or purge, and must not change the messages.
  std::function<void()> meanwhile = [] {};

  store_options& options() { return options_; }

  uint64_t pick(uint64_t below) { return random_() % below; }

  void open() {
    store.reset();
    auto opened = stream_store::open(files_, options_);
    INFO((opened ? "" : opened.error().context));
    REQUIRE(opened);
    store = std::move(*opened);
    store->set_compression(compress);
    observer_.subjects.clear();
    for (const auto& [s, m] : model.messages)
      observer_.subjects[s] = m.subject;
    store->observe(&observer_);
  }

  void append() {
    stored m;
    const size_t subjects = test_subjects().size();
    m.subject = test_subjects()[pick(has_rare_subjects ? 1 + pick(1 + pick(subjects)) : subjects)];
    if (pick(3) == 0) m.headers = "NATS/1.0\r\nA: " + std::to_string(pick(1000)) + "\r\n\r\n";
    m.body.assign(pick(20) == 0 ? pick(3000) : pick(40), static_cast<char>('a' + pick(26)));
    m.time = now_ += static_cast<int64_t>(pick(5));
    const stream_seq got = store->append(m.subject, m.headers, m.body, m.time);
    REQUIRE(got == model.append(m));
    ever[got] = std::move(m);
  }

  /// What only the reader pool may wait for.
  void fetch(stream_seq s) { (void)store->prefetch(s)(); }
  void fetch(std::optional<stream_seq> missing) {
    if (!missing) return;
    REQUIRE(*missing != stream_seq{});
    fetch(*missing);
  }
  /// Returns whether the work is done.
  bool follow(const step_result& step) {
    REQUIRE_FALSE((step.is_done && step.needs_read));
    fetch(step.needs_read);
    return step.is_done;
  }
  /// Repeats a call that returns an `attempt` until it has its value.
  template <class F>
  auto insist(const F& call) {
    auto got = call();
    for (; got.needs_read; got = call())
      fetch(got.needs_read);
    return got.known;
  }

  void remove(stream_seq s, bool erase) {
    const auto known = model.messages.find(s);
    const std::string subject = known == model.messages.end() ? "a" : known->second.subject;
    if (erase) fetch(s); // a leader has read it, so that a snapshot can keep a copy
    auto gone = pick(2) == 0 ? store->remove(s, subject, erase) : store->remove(s, erase);
    while (!gone && gone.error().code == errc::unavailable) {
      fetch(s);
      gone = store->remove(s, erase);
    }
    const removed expected = model.remove(s);
    REQUIRE(static_cast<bool>(gone) == (expected.messages == 1));
    if (gone) same(*gone, expected);
  }

  void purge() {
    purge_request request;
    request.filter = test_filters()[pick(test_filters().size())];
    if (pick(2) == 0) request.before = some_sequence();
    request.keep = pick(3);
    const removed expected = model.purge(request.filter, request.before, request.keep);
    for (int steps = 0; !request.done; ++steps) {
      fetch(store->purge(request, 1 + pick(5)));
      meanwhile();
      REQUIRE(steps < 100'000);
    }
    same(request.total, expected);
  }

  stream_seq some_sequence() {
    const uint64_t first = model.messages.empty() ? 0 : value(model.messages.begin()->first);
    return stream_seq{first + pick(value(model.next) + 2 - first)};
  }

  /// Something that changes the stream.
  void change() {
    switch (pick(24)) {
    case 0: {
      const uint64_t count = pick(4) == 0 ? pick(500) : pick(3);
      store->skip(count, ++now_);
      model.skip(count, now_);
      break;
    }
    case 1:
    case 2:
    case 3:
      remove(some_sequence(), pick(4) == 0);
      break;
    case 4:
    case 5: {
      const stream_seq s = pick(6) == 0 ? some_sequence() : store->state().first + pick(3);
      const removed gone = insist([&] { return store->remove_before(s); });
      same(gone, model.remove_before(s));
      break;
    }
    case 6:
      if (pick(4) == 0) purge();
      break;
    case 7:
      follow(store->settle(pick(5)));
      break;
    default:
      append();
    }
  }

  void commit(stream_store::durability when = stream_store::durability::now) {
    const auto job = store->take_job(when);
    if (!job) return;
    const auto done = job->run();
    INFO((done ? "" : done.error().context));
    REQUIRE(done);
    REQUIRE(job->last() == model.next - 1);
    store->committed(*job);
    REQUIRE(store->state().unwritten == 0);
  }

  /// Returns a compaction or the writing of a group list, which may come first.
  std::shared_ptr<compaction> plan() {
    auto work = options_.pages && pick(2) == 0 ? store->plan_group_list() : nullptr;
    return work ? work : store->plan_compaction();
  }

  void compact() {
    const auto copy = plan();
    if (!copy) return;
    ++compactions;
    is_compacting = true;
    for (uint64_t n = pick(4); n > 0; --n)
      change();
    REQUIRE(copy->run());
    for (uint64_t n = pick(4); n > 0; --n)
      change();
    store->compacted(*copy);
    is_compacting = false;
  }

  /// Searches in small steps, with changes between them.
  void search_beside_changes() {
    std::vector<std::string> texts;
    for (uint64_t n = 1 + pick(3); n > 0; --n)
      texts.push_back(test_filters()[pick(test_filters().size())]);
    const subject_filters filters{texts};
    CAPTURE(texts);
    count_beside_changes(filters);
    find_beside_changes(filters);
    std::map<std::string, stream_seq> lasts, expected;
    const stream_seq up_to = some_sequence();
    const auto note = [&](std::string_view subject, stream_seq last) {
      REQUIRE(lasts.emplace(subject, last).second);
    };
    for (last_search search{up_to}; !follow(store->advance(search, filters, 1 + pick(4), note));)
      meanwhile();
    for (const auto& [s, m] : model.messages)
      if (s <= up_to && filters.matches(m.subject)) expected[m.subject] = s;
    REQUIRE(lasts == expected);
  }

  void compare() {
    while (!follow(store->settle(1 + pick(100)))) {
    }
    REQUIRE(observer_.subjects.size() == model.messages.size());
    compare_state();
    compare_subjects();
    for (int i = 0; i < 5; ++i)
      compare_message(some_sequence());
    compare_searches();
    compare_deleted();
  }

  /// Compares what does not have to wait for settle().
  void compare_unsettled() {
    if (pick(2) == 0) compare_subjects();
    compare_searches();
    compare_message(some_sequence());
  }

  /// True if the store has just the messages of that model, and goes on where it does.
  bool holds(const stream_model& expected) const {
    return store->totals().last == expected.next - 1
           && store->totals().messages == expected.messages.size()
           && std::all_of(expected.messages.begin(), expected.messages.end(),
                          [&](const auto& m) { return store->contains(m.first); });
  }

  /// After a crash: goes on with the state that the store has, which must be one of these.
  void adopt_one_of(const std::vector<stream_model>& states) {
    const auto found = std::find_if(states.begin(), states.end(),
                                    [&](const stream_model& one) { return holds(one); });
    REQUIRE(found != states.end());
    model = *found;
    open();
    compare();
  }

  void compare_message(stream_seq s) {
    const auto expected = model.messages.find(s);
    REQUIRE(store->contains(s) == (expected != model.messages.end()));
    auto got = store->read(s);
    for (; !got && got.error().code == errc::unavailable; got = store->read(s))
      fetch(s);
    REQUIRE(static_cast<bool>(got) == (expected != model.messages.end()));
    if (got) REQUIRE(copy_of(*got) == expected->second);
    std::string buffer;
    const uint64_t size = insist([&] { return store->size_of(s); });
    REQUIRE((size > 0) == (expected != model.messages.end()));
    const auto where = store->place_later(s)();
    REQUIRE(static_cast<bool>(where) == (size > 0));
    if (where) REQUIRE(copy_of(*where->read(buffer, wait_mode::may_wait)) == expected->second);
  }

private:
  static void same(const removed& got, const removed& expected) {
    REQUIRE(got.messages == expected.messages);
    REQUIRE(got.bytes == expected.bytes);
  }

  void compare_state() {
    const store_state expected = model.state();
    while (const auto first = store->untimed_first())
      fetch(*first);
    const store_state got = store->state();
    REQUIRE(got.messages == expected.messages);
    REQUIRE(got.bytes == expected.bytes);
    REQUIRE(value(got.first) == value(expected.first));
    REQUIRE(value(got.last) == value(expected.last));
    REQUIRE(got.first_time == expected.first_time);
    REQUIRE(got.last_time == expected.last_time);
    REQUIRE(got.subjects == expected.subjects);
    REQUIRE(got.deleted == expected.deleted);
  }

  static void same(const std::optional<subject_state>& got,
                   const std::optional<subject_state>& expected) {
    REQUIRE(got.has_value() == expected.has_value());
    if (!got) return;
    REQUIRE(got->messages == expected->messages);
    REQUIRE(value(got->first) == value(expected->first));
    REQUIRE(value(got->last) == value(expected->last));
  }

  void compare_subjects() {
    for (const std::string& subject : test_subjects()) {
      const auto expected = model.subject(subject);
      REQUIRE(store->last_of(subject).value_or(stream_seq{})
              == expected.value_or(subject_state{}).last);
      if (!store->is_unsettled() || pick(3) == 0)
        same(insist([&] { return store->subject(subject); }), expected);
    }
    const std::string& filter = test_filters()[pick(test_filters().size())];
    std::string from, before;
    size_t found = 0, expected = 0;
    const auto note = [&](std::string_view subject, const subject_total& total) {
      REQUIRE(before < subject);
      before = subject;
      const subject_state state = model.subject(before).value();
      REQUIRE(total.messages == state.messages);
      REQUIRE(total.last == state.last);
      ++found;
    };
    while (!follow(store->subjects(filter, from, 1 + pick(4), note))) {
    }
    for (const std::string& subject : test_subjects())
      expected += matches_filter(subject, filter) && model.subject(subject);
    REQUIRE(found == expected);
  }

  template <class F>
  std::optional<stream_seq> search(F&& step) {
    search_result result;
    for (int steps = 0; steps < 100'000; ++steps) {
      result = step(result.sequence);
      if (result.what == search_result::outcome::found) return result.sequence;
      if (result.what == search_result::outcome::none) return std::nullopt;
      if (result.what == search_result::outcome::needs_read) fetch(result.sequence);
    }
    FAIL("a search does not end");
    return std::nullopt;
  }

  void compare_searches() {
    for (const std::string& filter : test_filters()) {
      const stream_seq from = some_sequence();
      const size_t at_most = 1 + pick(20);
      const auto got =
          search([&](stream_seq at) { return store->next(filter, std::max(at, from), at_most); });
      INFO(filter << " from " << value(from) << ", " << at_most);
      REQUIRE(got == model.next_match(filter, from));
      REQUIRE(store->last(filter) == model.last_match(filter));
      REQUIRE(store->messages_from(from) == model.count(">", from));
      REQUIRE(*store->messages_from(filter, from) == model.count(filter, from));
    }
    const stream_seq from = some_sequence(), end = some_sequence();
    stream_seq gap = from;
    while (gap < end && model.messages.contains(gap))
      ++gap;
    REQUIRE(store->next_gap(from, end) == std::min(gap, end));
    const auto time = static_cast<int64_t>(pick(static_cast<uint64_t>(now_) + 2));
    REQUIRE(search([&](stream_seq) { return store->first_at(time); }) == model.first_at(time));
  }

  void count_beside_changes(const subject_filters& filters) {
    const stream_seq from = std::max(some_sequence(), store->totals().first);
    message_count count{from};
    observer_.filters = &filters;
    observer_.count = &count;
    while (observer_.count != nullptr && !follow(store->advance(count, filters, 1 + pick(4)))) {
      if (!store->is_paged() || pick(4) == 0) change();
      meanwhile();
    }
    if (std::exchange(observer_.count, nullptr) == nullptr) return;
    // A count may leave out paged messages that have gone before it came to them, and no others.
    const stream_seq certain = store->is_paged() ? std::max(from, model.state().first) : from;
    uint64_t least = 0, from_first = 0;
    for (const auto& [s, subject] : observer_.subjects) {
      if (s < from || !filters.matches(subject)) continue;
      least += s >= certain ? 1 : 0;
      from_first += s >= count.first() ? 1 : 0;
      REQUIRE((s < certain || count.first() <= s));
    }
    REQUIRE(count.messages() >= least);
    REQUIRE(count.messages() == from_first); // its owner takes off just these when it hears of them
  }

  void find_beside_changes(const subject_filters& filters) {
    match_search search{1 + pick(8)};
    stream_seq from = some_sequence(), searched = from;
    for (int steps = 0; steps < 30; ++steps) {
      const search_result got = search.next(*store, filters, searched, 1 + pick(20));
      const auto expected =
          std::find_if(model.messages.lower_bound(from), model.messages.end(),
                       [&](const auto& m) { return filters.matches(m.second.subject); });
      if (got.what == search_result::outcome::none) REQUIRE(expected == model.messages.end());
      else searched = got.sequence;
      if (got.what == search_result::outcome::needs_read) fetch(got.sequence);
      if (got.what == search_result::outcome::found) {
        REQUIRE(expected != model.messages.end());
        REQUIRE(got.sequence == expected->first);
        if (pick(4) != 0) search.on_taken(*store, filters, got.sequence);
        from = ++searched;
      }
      if (pick(2) == 0) change();
      meanwhile();
    }
  }

  void compare_deleted() {
    uint64_t count = 0;
    const auto note = [&](sequence_range range) {
      for (uint64_t i = 0; i < range.count; ++i)
        REQUIRE_FALSE(model.messages.contains(range.first + i));
      count += range.count;
      return true;
    };
    for (stream_seq from{}; store->deleted(from, 1 + pick(20), note);) {
    }
    REQUIRE(count == model.state().deleted);
  }

  file_system& files_;
  store_options options_;
  following_observer observer_;
  std::mt19937_64 random_;
  int64_t now_ = 1000;
};

} // namespace troupe::storage::test
