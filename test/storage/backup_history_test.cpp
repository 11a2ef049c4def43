#include "storage/backup/backup_history.hpp"

#include <string>

#include "test/catch.hpp"

namespace troupe::storage::backup_history_test {
namespace {

void add_run(backup_history& history, const backup_scope& scope, uint64_t began,
             const std::string& failure = {}) {
  history.begin(scope, began);
  failure.empty() ? history.succeed(scope, began) : history.fail(scope, began, failure);
}

TEST_CASE("backup history: a failure dates from the first run that failed") {
  backup_history history;
  add_run(history, {"/a"}, 10);
  add_run(history, {"/a"}, 20, "full");
  add_run(history, {"/a"}, 30, "gone");
  REQUIRE(history.records().size() == 1);
  const backup_record& record = history.records()[0];
  CHECK(record.last_good == 10);
  CHECK(record.failed_since == 20);
  CHECK(record.failure == "gone");
}

TEST_CASE("backup history: good runs in many directories displace no failure") {
  backup_history history;
  add_run(history, {"/failed"}, 1, "full");
  for (uint64_t day = 2; day < 100; ++day)
    add_run(history, {"/" + std::to_string(day)}, day);
  REQUIRE(history.records().size() == backup_history::max_records);
  CHECK(history.records().front().failure == "full");
  CHECK(history.records().back().scope.directory == "/99");
}

TEST_CASE(
    "backup history: a good run replaces those of its schedule in directories of other dates") {
  const auto replaces = [](const backup_scope& good, const backup_scope& failed) {
    backup_history history;
    add_run(history, failed, 10);
    add_run(history, failed, 20, "full");
    add_run(history, good, 30);
    CHECK(history.records().back().last_good == 30);
    CHECK(history.records().front().failure.empty() == (history.records().size() == 1));
    return history.records().size() == 1;
  };
  CHECK(replaces({"/b/2027-01-01"}, {"/b/2026-12-31"}));
  CHECK(replaces({"/b/2027/02/troupe"}, {"/b/2027/01/troupe", "A"}));
  CHECK(replaces({"/b/n1-20270106T0017"}, {"/b/n1-20270105T1817"}));
  CHECK_FALSE(replaces({"/b/2027-01-06", "A"}, {"/b/2027-01-05"}));
  CHECK_FALSE(replaces({"/volume_102345678/b"}, {"/volume_102345999/b"}));
  CHECK_FALSE(replaces({"/port-4222/2027-01-06"}, {"/port-4223/2027-01-05"}));
  CHECK_FALSE(replaces({"/daily/2027-01-06"}, {"/weekly/2027-01-03"}));
  CHECK_FALSE(replaces({"/disk2/2027-01-05"}, {"/disk1/2027-01-05"}));
  CHECK_FALSE(replaces({"/net/192.168.1.11"}, {"/net/192.168.1.10"}));
  CHECK_FALSE(replaces({"/b/port-4223"}, {"/b/port-4222"}));
}

TEST_CASE("backup history: the largest one is read again, with equal scopes") {
  const std::string name = "\xff" + std::string(5000, '\x01');
  backup_history history;
  for (uint64_t n = 1; n <= 40; ++n)
    add_run(history, {std::to_string(n) + name, name, name}, n, name);
  REQUIRE(history.encode().size() < backup_history::max_file_bytes);
  auto again = backup_history::decode(history.encode());
  REQUIRE(again);
  CHECK(again->records().size() == backup_history::max_records);
  CHECK(again->forget({"40" + name, name, name}) == 1);
}

TEST_CASE("backup history: other text is refused") {
  for (const char* text : {"", "[]", "{}", R"({"format":2})", R"({"format":1,"records":3})"})
    CHECK_FALSE(backup_history::decode(text));
}

} // namespace
} // namespace troupe::storage::backup_history_test
