// Looks for subjects that could match the same message, among many.
//
// Pure. Each search ends when its budget is spent, which the caller has to check.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/subject/collision_search.hpp"

namespace troupe {

/// Made once for a list that is compared with others.
class overlap_finder {
public:
  /// The subjects have to outlive the finder.
  explicit overlap_finder(std::span<const std::string> subjects);

  /// Whether one of `others` collides with one of the subjects.
  bool overlaps(std::span<const std::string> others, comparison_budget& budget) const;

private:
  std::map<std::string_view, size_t> sorted_;
};

/// The places of two subjects that collide; the lowest pair, unless the budget is spent.
std::optional<std::pair<size_t, size_t>> first_overlap(std::span<const std::string> subjects,
                                                       comparison_budget& budget);
/// Whether one filter passes nothing that another one does not pass as well.
bool has_subset(std::span<const std::string> filters, comparison_budget& budget);

} // namespace troupe
