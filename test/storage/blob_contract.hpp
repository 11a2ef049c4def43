// What every blob_store does.
#pragma once

#include <random>
#include <string>
#include <vector>

#include "storage/cold/blob_store.hpp"
#include "test/catch.hpp"

namespace troupe::storage::test {

/// The store is empty before, and has no object afterwards. `many` objects share one folder.
inline void check_blob_contract(blob_store& store, size_t many) {
  using entries = std::vector<blob_entry>;
  const auto must = [](auto outcome) {
    INFO((outcome ? std::string{} : outcome.error().context));
    REQUIRE(outcome);
    return outcome;
  };
  const auto code_of = [](const auto& outcome) {
    REQUIRE_FALSE(outcome);
    return outcome.error().code;
  };
  CHECK(must(store.list(""))->empty());
  CHECK(must(store.list("a"))->empty());
  CHECK(code_of(store.read("a/1.seg", 0, 1)) == errc::not_found);
  CHECK(*must(store.remove("a/1.seg")) == blob_removal::gone);

  std::string large(3 << 20, '\0');
  std::mt19937 random{1};
  for (char& c : large)
    c = static_cast<char>(random());
  static_cast<void>(must(store.put("a/1.seg", large)));
  static_cast<void>(must(store.put("a/0-x_y.seg", "small")));
  static_cast<void>(must(store.put("ab/2.seg", "other")));
  CHECK((*must(store.read("a/1.seg", 0, large.size())) == large));
  CHECK(*must(store.read("a/1.seg", 70'001, 33)) == large.substr(70'001, 33));
  CHECK(*must(store.read("a/0-x_y.seg", 4, 1)) == "l");
  CHECK(code_of(store.read("a/0-x_y.seg", 4, 2)) == errc::io_failed);
  CHECK(code_of(store.read("a/0-x_y.seg", 5, 1)) == errc::io_failed);
  CHECK(*must(store.list("")) == entries{{"a", 0, true}, {"ab", 0, true}});
  CHECK(*must(store.list("a")) == entries{{"0-x_y.seg", 5}, {"1.seg", large.size()}});

  for (const std::string name : {"", "/a", "a/", "a//b", "../a", "a/../b", "a/.b", "a b", "a?b"}) {
    CAPTURE(name);
    CHECK(code_of(store.put(name, "x")) == errc::malformed);
    CHECK(code_of(store.read(name, 0, 1)) == errc::malformed);
    CHECK(code_of(store.remove(name)) == errc::malformed);
    if (!name.empty()) CHECK(code_of(store.list(name)) == errc::malformed);
  }

  entries expected;
  for (size_t i = 0; i < many; ++i) {
    expected.push_back({std::to_string(100'000 + i), 1});
    static_cast<void>(must(store.put("many/" + expected.back().name, "x")));
  }
  CHECK((*must(store.list("many")) == expected));
  for (const blob_entry& one : expected)
    static_cast<void>(must(store.remove("many/" + one.name)));

  static_cast<void>(must(store.remove("a/1.seg")));
  CHECK(code_of(store.read("a/1.seg", 0, 1)) == errc::not_found);
  CHECK(*must(store.list("a")) == entries{{"0-x_y.seg", 5}});
  static_cast<void>(must(store.remove("a/0-x_y.seg")));
  static_cast<void>(must(store.remove("ab/2.seg")));
  for (const std::string folder : {"a", "ab", "many"})
    CHECK(must(store.list(folder))->empty());
}

} // namespace troupe::storage::test
