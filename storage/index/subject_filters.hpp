// The filters of one search, and the parts of the subject table in which their subjects stand.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/subject/filter_set.hpp"

namespace troupe::storage {

/// The steps of a search that a comparison costs beyond the first; 0 for ordinary subjects.
inline size_t extra_steps(std::string_view subject, std::string_view filter) {
  return subject.size() / 128 + filter.size() / 4096;
}

class subject_filters {
public:
  /// One subject, or all that begin with a text.
  struct range {
    std::string prefix;
    bool is_subject = false;
  };

  /// No filters: every subject.
  explicit subject_filters(std::vector<std::string> filters);

  /// At least one.
  const std::vector<std::string>& texts() const { return texts_; }
  /// Ascending and disjoint.
  const std::vector<range>& ranges() const { return ranges_; }
  bool takes_all() const { return takes_all_; }
  bool has_wildcards() const { return has_wildcards_; }
  bool is_one_subject() const { return !has_wildcards_ && texts_.size() == 1; }
  bool matches(std::string_view subject) const {
    return takes_all_ || (set_ ? set_->contains(subject) : matches_filter(subject, texts_.front()));
  }
  /// The same, and adds its extra steps: a subject may follow thousands of wildcard branches.
  bool matches(std::string_view subject, uint64_t& steps) const {
    constexpr uint32_t nodes_per_step = 16;
    steps += extra_steps(subject, texts_.front());
    if (takes_all_ || !set_) return matches(subject);
    const filter_set::found found = set_->match(subject, filter_set::reading::literal);
    steps += found.visited / nodes_per_step;
    return found.plain;
  }

private:
  std::vector<std::string> texts_;
  std::vector<range> ranges_;
  std::optional<filter_set> set_; // of several
  bool takes_all_ = false, has_wildcards_ = false;
};

} // namespace troupe::storage
