#include "storage/index/subject_table.hpp"

#include <map>
#include <random>
#include <string>

#include "test/catch.hpp"
#include "test/effort.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

using model = std::map<std::string, subject_table::entry>;

bool same(const subject_table::entry& a, const subject_table::entry& b) {
  return a.messages == b.messages && a.first == b.first && a.last == b.last;
}

void compare(const subject_table& table, const model& expected, const std::string& from) {
  auto at = expected.lower_bound(from);
  table.visit(from, [&](std::string_view subject, const subject_table::entry& e) {
    REQUIRE(at != expected.end());
    REQUIRE(subject == at->first);
    REQUIRE(same(e, at->second));
    ++at;
    return true;
  });
  REQUIRE(at == expected.end());
}

/// Few different bytes and lengths, so that subjects share beginnings and contain each other.
std::string some_subject(std::mt19937_64& random, int kind) {
  std::string text;
  switch (kind) {
  case 0:
    return "orders." + std::to_string(random() % 5000) + ".eu.new";
  case 1:
    for (uint64_t n = random() % 12; n > 0; --n)
      text += static_cast<char>(random() % 3 == 0 ? 0xff : 'a' + random() % 2);
    return text;
  default:
    text.assign(random() % 700, 'x');
    return text + std::to_string(random() % 200);
  }
}

} // namespace

TEST_CASE("subject table: it does what a map does") {
  for (int kind = 0; kind < 3; ++kind) {
    std::mt19937_64 random{static_cast<uint64_t>(kind)};
    subject_table table;
    model expected;
    const int changes = troupe::test::rounds(60'000);
    for (int i = 0; i < changes; ++i) {
      CAPTURE(kind, i);
      const std::string subject = some_subject(random, kind);
      const subject_table::entry e{static_cast<uint32_t>(random()),
                                   stream_seq{100 + random() % 1000},
                                   stream_seq{2000 + random() % (uint64_t{1} << 47)}};
      // Grows at first and shrinks in the end.
      const bool erases = random() % 100 < static_cast<uint64_t>(i * 100 / changes);
      if (erases) {
        table.erase(subject);
        expected.erase(subject);
      } else if (expected.empty()) {
        table.put(subject, {1, stream_seq{1}, stream_seq{1}});
        expected[subject] = {1, stream_seq{1}, stream_seq{1}};
      } else if (random() % 2 == 0) {
        table.put(subject, e);
        expected[subject] = e;
      } else {
        const auto known = table.insert(subject, e);
        REQUIRE(known.has_value() == expected.contains(subject));
        expected.emplace(subject, e);
      }
      REQUIRE(table.size() == expected.size());
      const std::string other = some_subject(random, kind);
      const auto found = table.find(other);
      REQUIRE(found.has_value() == expected.contains(other));
      if (found) REQUIRE(same(*found, expected.at(other)));
      if (i % 2000 == 0) compare(table, expected, random() % 2 == 0 ? "" : other);
    }
    compare(table, expected, "");
    table.clear();
    REQUIRE(table.size() == 0);
    compare(table, {}, "");
  }
}

TEST_CASE("subject table: a subject takes 31 to 58 bytes") {
  const auto measure = [](auto&& subject_of) {
    constexpr size_t count = 100'000;
    subject_table table;
    std::mt19937_64 random{7};
    for (size_t i = 0; i < count; ++i)
      table.put(subject_of(i * 7919 % count, random), {1, stream_seq{i + 1}, stream_seq{i + 1}});
    REQUIRE(table.size() == count);
    return static_cast<double>(table.memory()) / count;
  };
  CHECK(measure([](size_t i, auto&) { return "orders." + std::to_string(i) + ".eu.new"; }) < 36);
  CHECK(measure([](size_t i, auto&) {
          return "dev." + std::to_string(i % 1000) + "." + std::to_string(i / 1000) + ".telemetry";
        })
        < 40);
  CHECK(measure([](size_t, auto& random) {
          char key[33];
          std::snprintf(key, sizeof key, "%016lx%016lx", random(), random());
          return "$KV.bucket." + std::string{key};
        })
        < 62);
}
