#include "actors/jetstream/report/stream_overlaps.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/subject/collision_search.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_overlaps_of_account = 10;

void add_account_overlaps(std::span<const stream_directory::entry> streams,
                          std::vector<observe::stream_overlap>& out) {
  using taken_subject = std::pair<std::string_view, std::string_view>; // and its stream
  std::set<std::pair<std::string_view, std::string_view>> pairs;
  const auto note = [&](taken_subject a, taken_subject b) {
    if (b.second < a.second) std::swap(a, b);
    if (a.second != b.second && pairs.size() < most_overlaps_of_account
        && pairs.emplace(a.second, b.second).second)
      out.push_back({streams.front().stream->account, std::string(a.second), std::string(a.first),
                     std::string(b.second), std::string(b.first)});
    return false;
  };
  std::map<std::string_view, std::string_view> literals, wildcards;
  for (const stream_directory::entry& one : streams)
    for (const std::string& subject : one.stream->subjects) {
      const taken_subject own(subject, one.stream->name);
      note(own, *(has_wildcard(subject) ? wildcards : literals).insert(own).first);
    }
  comparison_budget budget(comparisons_for(literals.size() + wildcards.size()));
  using reach = collision_search::reach;
  for (const auto* kind : {&literals, &wildcards})
    for (const auto& one : *kind)
      collision_search(one.first, budget, kind == &literals ? reach::colliding : reach::earlier)
          .any_of(wildcards, [&](const auto& other) { return note(one, other); });
}

} // namespace

std::vector<observe::stream_overlap> overlaps_among(std::span<const stream_directory::entry> all) {
  std::vector<observe::stream_overlap> out;
  while (!all.empty()) {
    std::size_t count = 1;
    while (count < all.size() && all[count].stream->account == all.front().stream->account)
      ++count;
    if (count > 1) add_account_overlaps(all.first(count), out);
    all = all.subspan(count);
  }
  return out;
}

} // namespace troupe::jetstream
