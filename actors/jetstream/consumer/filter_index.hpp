// Finds the items whose filters match a subject, without a look at all of them: filters are kept by
// their tokens before the first wildcard. The last result is remembered. Pure.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/subject/literal_prefix.hpp"

namespace troupe::jetstream {

template <class T>
class filter_index {
public:
  void add(const std::vector<std::string>& filters, T* item) {
    for (const std::string& filter : filters)
      by_prefix_[std::string(literal_prefix(filter))][filter].push_back(item);
    last_subject_.clear();
  }

  void remove(const std::vector<std::string>& filters, T* item) {
    for (const std::string& filter : filters) {
      const auto group = by_prefix_.find(literal_prefix(filter));
      if (group == by_prefix_.end()) continue;
      std::vector<T*>& items = group->second[filter];
      std::erase(items, item);
      if (items.empty()) group->second.erase(filter);
      if (group->second.empty()) by_prefix_.erase(group);
    }
    last_subject_.clear();
  }

  /// Each item once. Valid until the next call.
  const std::vector<T*>& match(std::string_view subject) {
    if (subject == last_subject_ && !subject.empty()) return found_;
    last_subject_ = subject;
    found_.clear();
    std::size_t filters = collect(subject, 0);
    for (std::size_t i = 0; i < subject.size(); ++i)
      if (subject[i] == token_separator || i + 1 == subject.size())
        filters += collect(subject, i + 1);
    if (filters > 1) {
      std::sort(found_.begin(), found_.end());
      found_.erase(std::unique(found_.begin(), found_.end()), found_.end());
    }
    return found_;
  }

private:
  /// Returns how many filters with that prefix match.
  std::size_t collect(std::string_view subject, std::size_t prefix_bytes) {
    const auto group = by_prefix_.find(subject.substr(0, prefix_bytes));
    if (group == by_prefix_.end()) return 0;
    std::size_t filters = 0;
    for (const auto& [filter, items] : group->second) {
      if (!matches_filter(subject, filter)) continue;
      found_.insert(found_.end(), items.begin(), items.end());
      ++filters;
    }
    return filters;
  }

  std::map<std::string, std::map<std::string, std::vector<T*>>, std::less<>> by_prefix_;
  std::string last_subject_;
  std::vector<T*> found_;
};

} // namespace troupe::jetstream
