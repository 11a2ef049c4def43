#include <ranges>

#include "config/load.hpp"
#include "config/option_paths.hpp"
#include "config/parser.hpp"
#include "test/catch.hpp"

using namespace troupe::config;

namespace {

std::string complaints_about(const std::string& text) {
  const auto tree = parse(text, "t.conf", parse_environment{});
  REQUIRE_FALSE(tree.failure);
  return load(tree.root, {}).to_string();
}

/// Returns a file that gives `setting` to the option at `path`.
std::string file_with(const std::string& path, const std::string& setting) {
  std::string head, tail;
  for (const auto piece : std::views::split(path, '.')) {
    const std::string_view key(piece);
    if (key == "N") head += "[ ";
    else head.append(head.empty() ? "" : "{ ").append(key) += ": ";
    tail.insert(0, key == "N" ? " ]" : " }");
  }
  return head + setting + tail.substr(0, tail.size() - 2);
}

} // namespace

TEST_CASE("own options: a wrong type is told in plain words, with its place", "[config]") {
  CHECK(
      complaints_about("identity { roles { r { streams { S {\n  read: true } } } } }")
      == "t.conf:2:3: \"read\" cannot be a boolean: write a text in quotes, or a list of texts\n");
  CHECK(complaints_about("identity { roles { r { publish: [a, 1] } } }")
            .ends_with("an entry of \"publish\" cannot be a number: write a text in quotes\n"));
  const std::string shared = complaints_about("X: text\nreactors: $X\nport: $X\n");
  CHECK(shared.contains("t.conf:2:1: \"reactors\" cannot be a text"));
  CHECK(shared.contains("t.conf:3:1: interface conversion"));
}

TEST_CASE("own options: no error names a type of Go", "[config]") {
  size_t refused = 0;
  for (const auto rows : {top_level_options(), block_options()})
    for (const option_row& row : rows) {
      if (!row.doc.starts_with("Troupe only")) continue;
      for (const char* setting : {"true", "7", "1.5", "text", "[ true ]", "{ a: true }"}) {
        const std::string file = file_with(option_path(row), setting);
        const std::string said = complaints_about(file);
        INFO(file << "\n" << said);
        for (const char* word : {"interface", "int64", "float64"})
          CHECK_FALSE(said.contains(word));
        if (said.contains(" cannot be ")) ++refused;
      }
    }
  CHECK(refused > 100);
}
