#include "actors/jetstream/migrate/match_cache.hpp"

#include <algorithm>
#include <utility>

namespace troupe::jetstream {

result<void> match_cache::visit(const std::vector<std::string>& filters, sequence_span within,
                                const search& find, const visitor& each) {
  std::map<std::uint64_t, part>& known = parts_[filters];
  for (std::uint64_t from = within.first; from <= within.last;) {
    auto at = known.lower_bound(from);
    if (at == known.end() || at->second.first > from) {
      const std::uint64_t last =
          at == known.end() ? within.last : std::min(within.last, at->second.first - 1);
      auto found = find({from, last});
      if (!found) return found.error();
      at = known.emplace_hint(at, last, part{from, std::move(*found)});
    }
    auto& [last, one] = *at;
    one.is_used = true;
    for (auto match = std::ranges::lower_bound(one.matches, from);
         match != one.matches.end() && *match <= within.last; ++match)
      if (auto ok = each(*match); !ok) return ok;
    from = last + 1;
  }
  return {};
}

void match_cache::drop_unused() {
  for (auto& [filters, known] : parts_) {
    std::erase_if(known, [](const auto& one) { return !one.second.is_used; });
    for (auto& [last, one] : known)
      one.is_used = false;
  }
  std::erase_if(parts_, [](const auto& one) { return one.second.empty(); });
}

} // namespace troupe::jetstream
