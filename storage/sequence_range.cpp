#include "storage/sequence_range.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::storage {

void extend_ranges(std::vector<sequence_range>& ranges, stream_seq sequence) {
  if (!ranges.empty() && end_of(ranges.back()) == sequence) ++ranges.back().count;
  else ranges.push_back({sequence, 1});
}

void join_ranges(std::vector<sequence_range>& ranges) {
  std::sort(ranges.begin(), ranges.end(),
            [](const sequence_range& a, const sequence_range& b) { return a.first < b.first; });
  size_t kept = 0;
  for (const sequence_range range : ranges) {
    if (range.count == 0) continue;
    if (kept == 0 || end_of(ranges[kept - 1]) < range.first) {
      ranges[kept++] = range;
      continue;
    }
    sequence_range& last = ranges[kept - 1];
    last.count = std::max(last.count, end_of(range) - last.first);
  }
  ranges.resize(kept);
}

bool in_ranges(const std::vector<sequence_range>& joined, stream_seq sequence) {
  const auto after =
      std::upper_bound(joined.begin(), joined.end(), sequence,
                       [](stream_seq s, const sequence_range& range) { return s < range.first; });
  return after != joined.begin() && sequence < end_of(*std::prev(after));
}

std::vector<sequence_range> subtract_ranges(const std::vector<sequence_range>& all,
                                            const std::vector<sequence_range>& others) {
  std::vector<sequence_range> left;
  auto other = others.begin();
  for (const sequence_range& range : all) {
    stream_seq from = range.first;
    for (; other != others.end() && other->first < end_of(range); ++other) {
      if (other->first > from) left.push_back({from, other->first - from});
      from = std::max(from, end_of(*other));
      if (from > end_of(range)) break;
    }
    if (from < end_of(range)) left.push_back({from, end_of(range) - from});
  }
  return left;
}

} // namespace troupe::storage
