// The finder agrees with a comparison of every pair, whatever the subjects.
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/overlap_finder.hpp"
#include "protocol/subject/subject.hpp"
#include "test/catch.hpp"
#include "test/effort.hpp"

namespace troupe {
namespace {

std::string random_subject(std::mt19937& chance) {
  constexpr std::string_view tokens[] = {"a",  "b",  "ab", "*", ">", "*a",
                                         "a>", "a-", "$",  "1", ">b"};
  std::string subject;
  for (unsigned left = 1 + chance() % 3; left > 0; --left) {
    const std::string_view token = tokens[chance() % std::size(tokens)];
    subject += token;
    if (token == any_tail) return subject;
    if (left > 1) subject += token_separator;
  }
  return subject;
}

} // namespace

TEST_CASE("jetstream overlaps: found as by comparing every pair") {
  std::mt19937 chance{1};
  for (int round = 0; round < test::rounds(20'000); ++round) {
    std::vector<std::string> subjects(chance() % 12);
    for (std::string& subject : subjects)
      subject = random_subject(chance);
    const std::string wanted = random_subject(chance);
    std::optional<std::pair<size_t, size_t>> first;
    std::multimap<std::string, size_t> sorted;
    std::set<size_t> colliding, found;
    bool is_any_subset = false;
    for (size_t i = 0; i < subjects.size(); ++i) {
      const std::string& one = sorted.emplace(subjects[i], i)->first;
      if (subjects_collide(wanted, one)) colliding.insert(i);
      for (size_t k = 0; k < subjects.size(); ++k) {
        if (!first && k > i && subjects_collide(one, subjects[k])) first.emplace(i, k);
        if (k != i
            && (one == subjects[k] || (has_wildcard(one) && is_subset_match(subjects[k], one))))
          is_any_subset = true;
      }
    }
    comparison_budget budget(SIZE_MAX);
    collision_search(wanted, budget).any_of(sorted, [&](const auto& one) {
      return !found.insert(one.second).second;
    });
    INFO(wanted);
    REQUIRE(found == colliding);
    REQUIRE(overlap_finder{subjects}.overlaps(std::vector{wanted}, budget) == !colliding.empty());
    REQUIRE(first_overlap(subjects, budget) == first);
    REQUIRE(has_subset(subjects, budget) == is_any_subset);
  }
}

} // namespace troupe
