// The steps of a stream's cold storage, under virtual time.
#include "actors/jetstream/cold/offload_core.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using storage::cold_stage;

namespace {

constexpr std::int64_t second = 1'000'000'000, hour = 3600 * second;

struct offloading {
  explicit offloading(offload_rules rules = {.cold_after = 10 * second,
                                             .local_bytes = {},
                                             .object_bytes = 1000})
      : core(rules) {}

  template <class Step>
  std::optional<Step> next() {
    view.wall = 100 * hour + now;
    view.orders = &orders;
    view.worn_rows = worn;
    const auto step = core.next(view, now);
    if (!step) return std::nullopt;
    REQUIRE(std::holds_alternative<Step>(*step));
    return std::get<Step>(*step);
  }
  bool uploads() { return next<offload_core::upload>().has_value(); }

  offload_core core;
  std::int64_t now = 0;
  offload_view view{.may_write = true, .has_share = true, .claims = 7, .claims_to_wait = 3};
  std::map<std::string, storage::cold_order> orders;
  std::vector<offload_view::worn_row> worn;
};

} // namespace

TEST_CASE("offload: due messages go once they fill an object, or after an hour", "[cold]") {
  offloading s;
  s.view.oldest_time = 100 * hour - 10 * second;
  s.view.aged_bytes = 999;
  CHECK_FALSE(s.uploads());
  SECTION("full") { s.view.aged_bytes = 1000; }
  SECTION("overdue") {
    s.now = hour - 1;
    CHECK_FALSE(s.uploads());
    ++s.now;
  }
  CHECK(s.next<offload_core::upload>().value().aged_until == 100 * hour + s.now - 10 * second);
  CHECK_FALSE(s.uploads()); // one at a time
}

TEST_CASE("offload: a segment is cut once it is a tenth beyond max_age", "[cold]") {
  offload_rules rules;
  CHECK_FALSE(rules.outlasts_max_age(0, 100 * hour));
  rules.max_age = 10 * hour;
  CHECK_FALSE(rules.outlasts_max_age(hour, 12 * hour));
  CHECK(rules.outlasts_max_age(hour, 12 * hour + 1));
  rules.max_age = INT64_MAX;
  CHECK_FALSE(rules.outlasts_max_age(12 * hour, hour)); // the clock has gone back
}

TEST_CASE("offload: local_bytes moves its excess, but not the duplicate window", "[cold]") {
  offloading s{{.cold_after = {},
                .local_bytes = 5000,
                .duplicate_window = 5 * second,
                .object_bytes = 1000}};
  s.view.local_bytes = 8000;
  s.view.oldest_time = 100 * hour - second;
  CHECK_FALSE(s.uploads());
  s.now = 4 * second;
  s.view.movable_bytes = 2000;
  CHECK(s.core.rules().backlog(s.view) == 2000);
  CHECK(s.next<offload_core::upload>() == due_messages{INT64_MIN, 5000, 100 * hour - second});
}

TEST_CASE("offload: nothing is written without a claim, and nothing added without a share",
          "[cold]") {
  offloading s;
  s.view.oldest_time = 0;
  s.view.may_write = false;
  s.orders["a"] = {"a"};
  CHECK_FALSE(s.next<offload_core::order>());
  s.orders.clear();
  s.view.may_write = true;
  s.view.has_share = false;
  CHECK_FALSE(s.uploads());
  s.worn.push_back({.number = 4, .name = "b", .is_half_removed = true});
  CHECK(s.next<offload_core::rewrite>().value().row == 4);
}

TEST_CASE("offload: the pauses after failures grow to 30 s, and end with a success", "[cold]") {
  offloading s;
  s.view.oldest_time = 0;
  std::int64_t pause = 0;
  REQUIRE(s.uploads());
  for (std::uint64_t failures = 1; failures <= 20; ++failures) {
    s.core.on_done(false, s.now, failures * 0x9e3779b97f4a7c15);
    for (pause = 0; !s.uploads(); s.now += second / 10)
      REQUIRE((pause += second / 10) <= 30 * second);
    CHECK(pause > 0);
  }
  CHECK(pause >= 15 * second);
  s.core.on_done(true, s.now, 0);
  CHECK(s.uploads());
}

TEST_CASE("offload: an object is deleted by an order, and only after enough claims", "[cold]") {
  offloading s;
  s.orders["failed"] = {"failed"};
  s.worn.push_back({.number = 2, .name = "emptied", .is_empty = true, .is_half_removed = true});
  const auto order = s.next<offload_core::order>().value();
  REQUIRE(order.changes.size() == 2);
  for (const storage::cold_order& one : order.changes) {
    CHECK((one.stage == cold_stage::ordered && one.claim == 7));
    s.orders[one.name] = one;
  }
  s.worn.clear();
  s.core.on_done(true, s.now, 0);
  s.now += 1000 * hour;
  s.view.claims = 10;
  CHECK_FALSE(s.next<offload_core::deletion>());
  s.view.claims = 11;
  CHECK(s.next<offload_core::deletion>().value().names
        == std::vector<std::string>{"emptied", "failed"});
  s.core.on_done(false, s.now, 0);
  s.view.oldest_time = 0;
  CHECK(s.uploads()); // a foreign claim stops only the deletions
}

TEST_CASE("offload: an erasure has its object rewritten within the hour, also under load",
          "[cold]") {
  offloading s;
  s.view.oldest_time = 0;
  s.worn.push_back({.number = 3, .name = "erased", .has_erasure = true});
  for (; s.now < hour / 6; s.now += second) {
    REQUIRE(s.uploads());
    s.core.on_done(true, s.now, 0);
  }
  CHECK(s.next<offload_core::rewrite>().value().row == 3);
  s.core.on_done(true, s.now, 0);
  CHECK(s.uploads()); // although more erasures wait
}

TEST_CASE("offload: an object that cannot be rewritten stops neither uploads nor other rewrites",
          "[cold]") {
  offloading s;
  s.worn = {{.number = 3, .name = "bad", .has_erasure = true},
            {.number = 5, .name = "good", .has_erasure = true}};
  CHECK_FALSE(s.uploads());
  s.now = hour;
  s.view.oldest_time = 0;
  CHECK(s.next<offload_core::rewrite>().value().row == 3);
  s.core.on_done(false, s.now, 0);
  REQUIRE(s.uploads());
  s.core.on_done(true, s.now += second, 0);
  CHECK(s.next<offload_core::rewrite>().value().row == 5);
}

TEST_CASE("offload: an object spans at most a tenth of each limit", "[cold]") {
  const storage::object_limits limits =
      offload_rules{
          .cold_after = 0, .local_bytes = {}, .max_age = hour, .max_bytes = 9999, .max_msgs = 500}
          .limits();
  CHECK((limits.bytes == 1000 && limits.messages == 50 && limits.time_span == hour / 10));
}
