#include "protocol/jetstream/overlap_finder.hpp"

#include <algorithm>

namespace troupe {

overlap_finder::overlap_finder(std::span<const std::string> subjects) {
  for (size_t i = 0; i < subjects.size(); ++i)
    sorted_.emplace(subjects[i], i);
}

bool overlap_finder::overlaps(std::span<const std::string> others,
                              comparison_budget& budget) const {
  return std::ranges::any_of(others, [&](const std::string& other) {
    return budget.spend(subject_weight(other))
           && collision_search(other, budget).any_of(sorted_, [](const auto&) { return true; });
  });
}

std::optional<std::pair<size_t, size_t>> first_overlap(std::span<const std::string> subjects,
                                                       comparison_budget& budget) {
  std::pair first{subjects.size(), subjects.size()};
  const auto note = [&first](size_t a, size_t b) {
    first = std::min(first, std::pair{std::min(a, b), std::max(a, b)});
    return false;
  };
  std::map<std::string_view, size_t> literals, wildcards;
  for (size_t i = 0; i < subjects.size(); ++i) {
    const auto [at, is_new] =
        (has_wildcard(subjects[i]) ? wildcards : literals).emplace(subjects[i], i);
    if (!is_new) note(at->second, i);
  }
  // `*` sorts early, so a pair is mostly found from the side that needs only a jump for it.
  using reach = collision_search::reach;
  for (const auto* kind : {&literals, &wildcards}) {
    if (wildcards.empty()) break;
    for (const auto& one : *kind)
      collision_search(one.first, budget, kind == &literals ? reach::colliding : reach::earlier)
          .any_of(wildcards, [&](const auto& other) { return note(one.second, other.second); });
  }
  if (first.first == subjects.size()) return std::nullopt;
  return first;
}

bool has_subset(std::span<const std::string> filters, comparison_budget& budget) {
  std::map<std::string_view, size_t> literals, wildcards;
  for (size_t i = 0; i < filters.size(); ++i)
    if (!(has_wildcard(filters[i]) ? wildcards : literals).emplace(filters[i], i).second)
      return true;
  if (wildcards.empty()) return false;
  return std::ranges::any_of(filters, [&](const std::string& filter) {
    return collision_search(filter, budget, collision_search::reach::covering)
        .any_of(wildcards, [&](const auto& other) { return other.first != filter; });
  });
}

} // namespace troupe
