#include "actors/jetstream/operator/cold_chain.hpp"

#include <algorithm>
#include <format>
#include <tuple>

#include "protocol/jetstream/api_time.hpp"

namespace troupe::jetstream {
namespace {

using storage::cold_head;
using storage::cold_row;

/// Returns whether `a` can directly or indirectly precede `b`.
bool may_precede(const cold_row& a, const cold_row& b) {
  return a.number < b.number && a.end <= b.first
         && (b.time_before == 0 || a.first_time <= b.time_before);
}

/// Returns the best object before `next`, or the best of all for nullptr. `all` ascends by rank.
const cold_head* best_before(const std::vector<cold_head>& all, const cold_row* next) {
  auto at = next == nullptr ? all.end()
                            : std::ranges::lower_bound(all, next->number, {}, [](const auto& one) {
                                return one.row.number;
                              });
  while (at != all.begin())
    if (--at; next == nullptr || may_precede(at->row, *next)) return &*at;
  return nullptr;
}

/// Two uploads of one row follow the same message, unless they are of two histories.
const cold_row* find_rival(const std::vector<cold_head>& all, const cold_row& chosen) {
  for (const cold_head& one :
       std::ranges::equal_range(all, chosen.number, {}, [](const auto& x) { return x.row.number; }))
    if (one.row.time_before != 0 && chosen.time_before != 0
        && one.row.time_before != chosen.time_before)
      return &one.row;
  return nullptr;
}

std::string describe_end(const cold_row& row) {
  return std::format("{} (up to sequence {}, from {})", row.name, value(row.end) - 1,
                     to_text(api_time::at(row.first_time)));
}

} // namespace

result<std::vector<cold_head>> chain_objects(std::vector<cold_head> all, std::string_view last) {
  std::ranges::sort(all, {}, [](const cold_head& one) {
    return std::tie(one.row.number, one.row.end, one.row.generation, one.row.first_time);
  });
  const auto named = std::ranges::find(all, last, [](const auto& one) { return one.row.name; });
  const cold_head* at = last.empty()         ? best_before(all, nullptr)
                        : named != all.end() ? &*named
                                             : nullptr;
  if (at == nullptr) return error{errc::not_found, "there is no such object that can be read"};
  std::vector<cold_head> chain;
  for (; at != nullptr; at = best_before(all, &at->row)) {
    chain.push_back(*at);
    if (const cold_row* rival = last.empty() ? find_rival(all, at->row) : nullptr)
      return error{errc::unavailable,
                   "the objects have two histories. Name the last object of the one to recover: "
                       + describe_end(chain.front().row) + ", or " + describe_end(*rival)};
  }
  std::ranges::reverse(chain);
  return chain;
}

} // namespace troupe::jetstream
