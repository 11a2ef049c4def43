// Order per key in large backlogs: the work for each job, counted in steps, and the memory.
#include <deque>
#include <functional>
#include <map>
#include <random>

#include "test/actors/fixtures/consumer_bench.hpp"

namespace troupe::jetstream::key_order_test {
namespace {

constexpr unsigned busy_keys = 20;
constexpr std::size_t usual_list_bytes = 4 << 20;

/// Checks that each key's jobs come in order, one at a time.
class backlog : public consumer_bench {
public:
  backlog(bool by_token, std::size_t list_bytes,
          retention_policy retention = retention_policy::limits)
      : consumer_bench(retention), by_token_(by_token) {
    settings.key_list_bytes = list_bytes;
    reopen();
    consumer_config config;
    config.max_ack_pending = busy_keys;
    config.metadata["troupe.order_by"] = by_token ? "2" : "subject";
    create(config);
  }

  void add(unsigned key) {
    const std::string id = by_token_ ? "." + std::to_string(keys_.size()) : "";
    left_[key].push_back(publish("jobs." + std::to_string(key) + id));
    keys_.push_back(key);
  }

  /// True if the consumer has more to do.
  bool work(std::int64_t steps = 1000) {
    if (c().pulls().empty()) c().on_pull("inbox", R"({"batch":1000000})", now);
    std::int64_t budget = steps * cost_of_search_step;
    const delivery_step last = c().deliver(*this, budget, now);
    // The last look of a slice finds no job. Their number depends on the worker alone.
    if (last.what == delivery_step::outcome::waits) budget += cost_of_delivery;
    spent += steps - budget / cost_of_search_step;
    most_bytes = std::max(most_bytes, c().order()->list_bytes());
    for (const std::uint64_t seq : std::exchange(got, {})) {
      if (jobs_beside(seq).empty() || jobs_beside(seq).front() != seq)
        FAIL("out of order: " << seq);
      out.push_back(seq);
    }
    return last.what == delivery_step::outcome::more;
  }

  void settle() {
    while (work()) {
    }
  }

  void finish(std::size_t place) {
    answer(out.at(place), "+ACK");
    jobs_beside(out[place]).pop_front();
    out.erase(out.begin() + static_cast<std::ptrdiff_t>(place));
  }

  void remove(std::uint64_t seq) {
    if (std::erase(jobs_beside(seq), seq) > 0) REQUIRE(store().remove(stream_seq{seq}));
    std::erase(out, seq);
  }

  /// The first job is stuck until all other keys are done.
  void drain() {
    for (bool is_busy = work(); is_busy || !out.empty(); is_busy = work()) {
      if (!is_busy && out.size() == 1) finish(0);
      while (out.size() > 1)
        finish(1);
    }
    REQUIRE(std::ranges::all_of(left_, [](const auto& one) { return one.second.empty(); }));
    REQUIRE(c().is_idle());
    REQUIRE(c().order()->list_bytes() == 0);
  }

  numbers out;
  std::int64_t spent = 0;
  std::size_t most_bytes = 0;

private:
  std::deque<std::uint64_t>& jobs_beside(std::uint64_t seq) { return left_[keys_.at(seq - 1)]; }

  bool by_token_;
  std::vector<unsigned> keys_;
  std::map<unsigned, std::deque<std::uint64_t>> left_;
};

/// The key of job `n` of `all`.
using spread = std::function<unsigned(unsigned n, unsigned all)>;

std::map<std::string, spread> spreads(std::mt19937& random) {
  const auto below = [&random](unsigned n) { return static_cast<unsigned>(random() % n); };
  return {
      {"distinct", [](unsigned n, unsigned) { return n; }},
      {"runs of 2", [](unsigned n, unsigned) { return n / 2; }},
      {"runs of 40", [](unsigned n, unsigned) { return n / 40; }},
      {"long runs", [](unsigned n, unsigned all) { return n * 15 / all; }},
      {"runs that return", [](unsigned n, unsigned) { return n / 40 % 15; }},
      {"one key", [](unsigned, unsigned) { return 0U; }},
      {"in turn", [](unsigned n, unsigned) { return n % 15; }},
      {"mixed", [=](unsigned, unsigned) { return below(15); }},
      {"mixed runs", [=](unsigned n, unsigned) { return n / 200 + below(3); }},
      {"one hot key", [=](unsigned n, unsigned) { return below(2) * n; }},
      {"rare keys", [=](unsigned, unsigned all) { return below(all / 600) == 0 ? below(15) : 0; }},
  };
}

double steps_per_job(backlog&& run, const spread& key_at, unsigned all, bool restarts) {
  for (unsigned n = 0; n < all; ++n)
    run.add(key_at(n, all));
  run.settle();
  if (restarts) run.reopen();
  run.drain();
  return static_cast<double>(run.spent) / all;
}

} // namespace

TEST_CASE("order by key: a job costs the same at ten times the backlog, however keys are spread",
          "[thorough]") {
  std::mt19937 random(1);
  for (const auto& [name, key_at] : spreads(random))
    for (const bool by_token : {true, false})
      for (const bool restarts : {false, true}) {
        INFO(name << ", by token " << by_token << ", restart " << restarts);
        const double small = steps_per_job({by_token, usual_list_bytes}, key_at, 1000, restarts);
        const double large = steps_per_job({by_token, usual_list_bytes}, key_at, 10'000, restarts);
        CHECK(large < 1.25 * small);
        CHECK(large < 16); // 4 for its delivery, and 4 each time that the cursor passes it
      }
}

TEST_CASE("order by key: beyond the bound of its lists a job costs a few reads more",
          "[thorough]") {
  std::mt19937 random(1);
  for (const auto& [name, key_at] : spreads(random)) {
    INFO(name);
    CHECK(steps_per_job({true, 0}, key_at, 10'000, false) < 20);
  }
  backlog run(true, 1000);
  for (unsigned n = 0; n < 10'000; ++n)
    run.add(static_cast<unsigned>(random() % 15));
  run.drain();
  CHECK((run.most_bytes >= 1000 && run.most_bytes < 1000 + 15 * 80));
}

TEST_CASE("order by key: full lists, removals and restarts between short slices skip no job") {
  for (unsigned seed = 1; seed <= 36; ++seed) {
    INFO("seed " << seed);
    std::mt19937 random(seed);
    const auto below = [&](std::size_t n) { return static_cast<unsigned>(random() % n); };
    backlog run(seed % 2 == 0, std::size_t{seed % 3} * 300,
                seed % 4 < 2 ? retention_policy::limits : retention_policy::workqueue);
    for (unsigned step = 0; step < 4000; ++step) {
      const unsigned choice = step < 1000 ? 0 : below(400);
      if (choice < 80) run.add(step / 1500 + below(1 + below(6)));
      else if (choice < 240) run.work(2 + below(60));
      else if (choice < 250) run.remove(1 + below(value(run.store().totals().last)));
      else if (choice == 250) run.reopen();
      else if (!run.out.empty()) run.finish(below(run.out.size()));
    }
    run.drain();
  }
}

TEST_CASE("order by key: monitoring gets the oldest keys, and then the busiest") {
  backlog run(true, usual_list_bytes);
  for (unsigned n = 0; n < 40; ++n)
    run.add(n < 30 ? n / 2 : 13);
  run.settle();
  const std::vector<observe::held_key> keys = run.c().order()->notable_keys();
  REQUIRE(keys.size() == 15);
  CHECK((keys[0].key == "*.0" && keys[0].sequence == 1 && keys[0].deliveries == 1));
  CHECK((keys[10].key == "*.13" && keys[10].waiting == 11));
}

} // namespace troupe::jetstream::key_order_test
