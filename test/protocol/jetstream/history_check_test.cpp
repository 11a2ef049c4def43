#include "protocol/jetstream/history_check.hpp"

#include <initializer_list>

#include "protocol/jetstream/source_state.hpp"
#include "test/catch.hpp"

namespace troupe {

TEST_CASE("history check: decides by the anchor, and without it by the times", "[jetstream]") {
  using enum history_check::verdict;
  const auto after = [](std::initializer_list<history_anchor> messages) {
    history_check check({5, {5, 50}});
    for (const history_anchor& one : messages)
      check.on_message(one);
    return check.result();
  };
  CHECK(after({{5, 50}}) == same);
  CHECK(after({{5, 51}}) == rewound);
  CHECK(after({{5, 49}}) == rewound);
  CHECK(after({{4, 60}}) == undecided);
  CHECK(after({{4, 60}, {5, 50}}) == same);
  CHECK(after({{4, 60}, {6, 61}}) == rewound);
  CHECK(after({{4, 40}, {6, 60}}) == same);
  CHECK(after({{6, 10}}) == same);
  CHECK(after({{4, 9}, {6, 10}}) == rewound);

  history_check early({5, {5, 50}});
  early.on_report({5, 0, 49});
  early.on_message({4, 9});
  early.on_end(5);
  CHECK(early.is_rewound());
}

TEST_CASE("history check: a stream that is behind the position is rewound", "[jetstream]") {
  const history_anchor anchor = GENERATE(history_anchor{}, history_anchor{3, 30});
  history_check behind({5, anchor}), level({5, anchor});
  behind.on_report({4, anchor.time});
  CHECK(behind.is_rewound());
  level.on_report({5, 0});
  level.on_end(2); // the cursor of a filtered consumer
  CHECK(level.result() == history_check::verdict::same);
}

TEST_CASE("history check: the texts of its headers are fixed", "[jetstream]") {
  CHECK(to_text(history_position{5, {4, 40}}) == "5 4 40");
  CHECK(read_history_position("5 4 40") == history_position{5, {4, 40}});
  CHECK(to_text(history_report{5, 40, 41}) == "5 40 41");
  CHECK(read_history_report("5 40 41") == history_report{5, 40, 41});
  for (const char* bad : {"", "5 4", "5 4 40 ", "5 -4 40", "5  4 40", "9223372036854775808 1 1"})
    CHECK(!read_history_position(bad));
}

TEST_CASE("source state: its line is fixed, and begins as that of release 0.2.0", "[jetstream]") {
  const std::string identity = GENERATE("", "id");
  const source_state state{"O a.* >", identity, {5, {4, 40}}, "2@0", source_edit::begun, 3};
  const std::string line = "O 5 a.* > > " + identity + " 4 40 2@0 2 3";
  CHECK(write_source_state(state) == line);
  CHECK(read_source_state(line) == state);
  CHECK(read_source_header(line) == source_position{"O a.* >", 5, identity});
  CHECK(read_source_state("O 5 a.* > > id") == source_state{"O a.* >", "id", {5}});
}

} // namespace troupe
