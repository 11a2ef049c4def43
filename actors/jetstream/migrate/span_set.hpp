// Sequences as sorted spans, which merge where they touch. Pure; O(log spans).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <vector>

#include "actors/jetstream/migrate/migration_calls.hpp"

namespace troupe::jetstream {

class span_set {
public:
  std::size_t size() const { return lasts_.size(); }

  void add(sequence_span span) {
    if (span.first > span.last || span.last == UINT64_MAX) return;
    auto next = lasts_.upper_bound(span.last + 1);
    while (next != lasts_.begin() && std::prev(next)->second + 1 >= span.first) {
      const auto touched = std::prev(next);
      span = {std::min(span.first, touched->first), std::max(span.last, touched->second)};
      lasts_.erase(touched);
    }
    lasts_.emplace_hint(next, span.first, span.last);
  }
  bool contains(std::uint64_t sequence) const {
    const auto next = lasts_.upper_bound(sequence);
    return next != lasts_.begin() && std::prev(next)->second >= sequence;
  }
  /// 0 if it is empty.
  std::uint64_t highest() const { return lasts_.empty() ? 0 : lasts_.rbegin()->second; }
  /// Not of an empty set.
  void drop_lowest() { lasts_.erase(lasts_.begin()); }

  std::vector<sequence_span> spans() const {
    std::vector<sequence_span> out;
    out.reserve(lasts_.size());
    for (const auto& [first, last] : lasts_)
      out.push_back({first, last});
    return out;
  }

private:
  std::map<std::uint64_t, std::uint64_t> lasts_; // by first
};

} // namespace troupe::jetstream
