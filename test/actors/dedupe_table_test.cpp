// The table of message ids against a simple model, and the cost of its index.
#include "actors/jetstream/stream/dedupe_table.hpp"

#include <algorithm>
#include <cstring>
#include <list>
#include <map>
#include <random>
#include <vector>

#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe::jetstream {
namespace {

std::string hashed_form(std::string_view id) { return storage::hashed_id(storage::hash_of_id(id)); }

/// Knows ids by their texts.
struct dedupe_model {
  struct entry {
    std::string id;
    stream_seq seq;
    std::int64_t time;
  };
  using position = std::list<entry>::iterator;

  std::optional<stream_seq> find(const std::string& id, std::int64_t now) const {
    const auto at = newest.find(id);
    if (at == newest.end() || at->second->time + window <= now) return std::nullopt;
    return at->second->seq;
  }
  void insert(const entry& one) {
    if (!newest.contains(one.id) || newest[one.id]->seq < one.seq)
      newest[one.id] = all.insert(all.end(), one);
  }
  void erase(position at) {
    if (const auto known = newest.find(at->id); known != newest.end() && known->second == at)
      newest.erase(known);
    all.erase(at);
  }
  void forget_old(std::int64_t now, std::size_t at_most) {
    for (; at_most > 0 && !all.empty() && all.front().time + window <= now; --at_most) {
      expired = std::max(expired, all.front().seq);
      erase(all.begin());
    }
  }
  void forget_after(stream_seq last) {
    expired = std::min(expired, last);
    while (!all.empty() && all.back().seq > last)
      erase(std::prev(all.end()));
  }

  std::int64_t window = 0;
  stream_seq expired{};
  std::list<entry> all;
  std::map<std::string, position> newest;
};

/// Makes the same random calls of a table and of the model.
struct dedupe_trial {
  explicit dedupe_trial(std::uint64_t seed) : random(seed), names(std::uint64_t{4} << seed % 14) {}

  std::uint64_t below(std::uint64_t end) { return random() % end; }
  std::string some_id() { return "order-with-a-long-name-" + std::to_string(below(names)); }

  void add(stream_seq seq, std::int64_t time) {
    const std::string id = some_id();
    table.add(below(4) != 0 ? id : hashed_form(id), seq, time);
    if (model.window == 0) return;
    model.forget_old(time, 2);
    model.insert({id, seq, time});
  }
  void change_settings() {
    model.window = static_cast<std::int64_t>(below(4) * below(3000));
    table.set_window(nanos(model.window));
    const auto shift = static_cast<std::int64_t>(below(200)) - 100;
    table.shift_times(nanos(shift));
    for (dedupe_model::entry& one : model.all)
      one.time += shift;
  }
  void step() {
    const std::uint64_t what = below(1000);
    now += static_cast<std::int64_t>(below(2));
    if (what < 800) return add(stream_seq{++last}, now);
    if (what < 990) return add(stream_seq{1 + below(last + 1)}, now - 50);
    if (what < 993) {
      last -= below(std::min<std::uint64_t>(last, 300) + 1);
      table.forget_after(stream_seq{last});
      return model.forget_after(stream_seq{last});
    }
    if (what == 999 && below(3) == 0) now += model.window + 100;
    const std::size_t at_most = below(2000);
    table.forget_old(now, at_most);
    model.forget_old(now, at_most);
  }
  bool agrees_on(const std::string& id) const { return table.find(id, now) == model.find(id, now); }
  void compare_all() {
    REQUIRE(std::ranges::all_of(model.all, [&](const auto& one) { return agrees_on(one.id); }));
    REQUIRE(table.next_due()
            == (model.all.empty() ? never : model.all.front().time + model.window + 1'000'000'000));
  }

  using nanos = std::chrono::nanoseconds;
  std::mt19937_64 random;
  std::uint64_t names, last = 0;
  std::int64_t now = 0;
  dedupe_table table;
  dedupe_model model;
};

/// Hashes that differ only in three bytes: more alike than a client could ever make them.
storage::id_hash alike_hash(std::uint32_t number, std::size_t offset) {
  storage::id_hash hash{};
  std::memcpy(&hash[offset], &number, sizeof number);
  return hash;
}

} // namespace

TEST_CASE("dedupe table: it answers as a list of texts does") {
  for (std::uint64_t seed = 0; seed < 14; ++seed) {
    CAPTURE(seed);
    dedupe_trial t(seed);
    for (int round = 0; round < 5; ++round) {
      t.change_settings();
      for (int step = 0; step < 2000; ++step) {
        t.step();
        if (!t.agrees_on(t.some_id()) || t.table.size() != t.model.all.size()
            || t.table.expired() != t.model.expired)
          FAIL("round " << round << ", step " << step);
      }
      t.compare_all();
    }
  }
}

TEST_CASE("id queue: a few ids share one block, and no position is given twice") {
  id_queue queue;
  for (int round = 0; round < 3; ++round) {
    const std::uint64_t earlier_end = queue.end(), first = queue.push_back({});
    CHECK(first >= earlier_end);
    while (queue.end() < first + 100)
      queue.push_back({});
    CHECK(&queue[first + 99] == &queue[first] + 99);
    while (!queue.empty())
      queue.pop_front();
  }
}

TEST_CASE("id index: it grows and shrinks in small, even steps, whatever the hashes") {
  constexpr std::uint32_t count = 100'000, burst = 1000;
  const std::size_t offset = GENERATE(0U, 6U, 12U);
  id_index index;
  std::size_t largest_step = 0, largest_burst = 0, before_burst = 0, offered = 0, found = 0;
  for (std::uint32_t n = 0; n < count; ++n) {
    const std::size_t before = index.capacity();
    if (n % burst == 0) before_burst = before;
    index.insert(alike_hash(n, offset), n);
    largest_step = std::max(largest_step, index.capacity() - before);
    largest_burst = std::max(largest_burst, index.capacity() - before_burst);
  }
  CHECK(largest_step < count / 128);
  CHECK(largest_burst < 12 * burst);
  CHECK(index.capacity() < count / 4 * 9); // 18 bytes for each entry
  for (std::uint32_t n = 0; n < count; ++n) {
    const auto is_match = [&](std::uint32_t value) {
      ++offered;
      return value == n;
    };
    found += index.find(alike_hash(n, offset), is_match) == n ? 1 : 0;
    if (n == count - count / 50) CHECK(index.capacity() < count / 5);
    const std::size_t before = index.capacity();
    index.erase(alike_hash(n, offset), n);
    if (n < count / 100 * 99) largest_step = std::max(largest_step, before - index.capacity());
  }
  CHECK(largest_step < count / 64);
  CHECK((found == count && offered < count + 10));
  CHECK(index.capacity() == 0);
}

TEST_CASE("id index: a few ids share one table, and all are found after its split") {
  id_index index;
  for (std::uint32_t size = 1; size <= 300; ++size) {
    index.insert(alike_hash(size, 0), size);
    if (size <= 200) REQUIRE((index.table_count() == 1 && index.capacity() <= 4 * size));
  }
  CHECK(index.table_count() == 256);
  for (std::uint32_t n = 1; n <= 300; ++n)
    REQUIRE(index.find(alike_hash(n, 0), [n](std::uint32_t value) { return value == n; }) == n);
}

TEST_CASE("id index: the places of ids in one index say nothing about another") {
  const auto capacities = [] {
    id_index index;
    std::vector<std::size_t> all;
    for (std::uint32_t n = 0; n < 1000; ++n) {
      index.insert(alike_hash(n, 0), n);
      all.push_back(index.capacity());
    }
    return all;
  };
  CHECK((capacities() != capacities()));
}

} // namespace troupe::jetstream
