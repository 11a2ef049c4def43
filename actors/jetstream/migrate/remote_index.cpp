#include "actors/jetstream/migrate/remote_index.hpp"

#include <algorithm>
#include <numeric>

#include "actors/jetstream/migrate/stream_copy.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

result<std::uint64_t> remote_index::first_at(std::int64_t time) const {
  std::uint64_t low = std::max<std::uint64_t>(stream_.state.first, 1);
  for (std::uint64_t high = stream_.state.last + 1; low < high;) {
    const std::uint64_t middle = std::midpoint(low, high);
    const auto next = api_.next_messages(stream_.config.name, {&middle, 1}).front();
    if (!next && next.error().code != errc::not_found) return next.error();
    if (next && next->time < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

result<std::vector<std::uint64_t>> remote_index::matching(std::span<const std::string> filters,
                                                          sequence_span within) const {
  within = {std::max(within.first, stream_.state.first), std::min(within.last, stream_.state.last)};
  std::vector<std::uint64_t> out;
  if (within.first > within.last) return out;
  if (filters.empty() && stream_.state.gaps == 0) {
    if (within.last - within.first >= most_matching) return too_many_matches();
    out.resize(within.last - within.first + 1);
    std::iota(out.begin(), out.end(), within.first);
    return out;
  }
  const std::string all(any_tail);
  for (const std::string& filter : filters.empty() ? std::span(&all, 1) : filters)
    if (auto ok = add_matches(filter, within, out); !ok) return ok.error();
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

/// Each get needs the answer to the one before, so it walks several parts of the span at once.
result<void> remote_index::add_matches(const std::string& filter, sequence_span within,
                                       std::vector<std::uint64_t>& to) const {
  const std::uint64_t length = (within.last - within.first) / gets_at_once(stream_.state) + 1;
  std::vector<sequence_span> parts;
  for (std::uint64_t first = within.first; first <= within.last; first += length)
    parts.push_back({first, std::min(first + length - 1, within.last)});
  while (!parts.empty()) {
    if (journal_.is_interrupted()) return error{errc::unavailable, "interrupted"};
    std::vector<std::uint64_t> asked(parts.size());
    std::ranges::transform(parts, asked.begin(), &sequence_span::first);
    const auto answers = api_.next_messages(stream_.config.name, asked, filter);
    for (std::size_t n = 0; n < parts.size(); ++n) {
      if (!answers[n] && answers[n].error().code != errc::not_found) return answers[n].error();
      const std::uint64_t found = answers[n] ? answers[n]->sequence : 0;
      const bool is_within = found >= parts[n].first && found <= parts[n].last;
      if (is_within) to.push_back(found);
      parts[n].first = (is_within ? found : parts[n].last) + 1;
    }
    if (to.size() > most_matching) return too_many_matches();
    std::erase_if(parts, [](sequence_span part) { return part.first > part.last; });
  }
  return {};
}

} // namespace troupe::jetstream
