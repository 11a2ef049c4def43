#include "storage/index/subject_filters.hpp"

#include <algorithm>
#include <utility>

#include "protocol/subject/literal_prefix.hpp"

namespace troupe::storage {

subject_filters::subject_filters(std::vector<std::string> filters) : texts_(std::move(filters)) {
  if (texts_.empty()) texts_.emplace_back(any_tail);
  if (texts_.size() > 1) set_.emplace();
  std::vector<std::pair<std::string_view, bool>> all;
  for (const std::string& filter : texts_) {
    const std::string_view prefix = literal_prefix(filter);
    all.emplace_back(prefix, prefix.size() == filter.size());
    has_wildcards_ = has_wildcards_ || !all.back().second;
    takes_all_ = takes_all_ || filter == any_tail;
    if (set_) set_->add(filter);
  }
  std::sort(all.begin(), all.end());
  for (const auto& [prefix, is_subject] : all) {
    const range* const before = ranges_.empty() ? nullptr : &ranges_.back();
    const bool is_covered =
        before != nullptr
        && (before->is_subject ? prefix == before->prefix : prefix.starts_with(before->prefix));
    if (!is_covered) ranges_.push_back({std::string{prefix}, is_subject});
  }
}

} // namespace troupe::storage
