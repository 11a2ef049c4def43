// Bounds and queues that several owners share, such as the accounts of a server. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace troupe {

/// Whether an owner that holds `own` of `total` may take more. One owner alone can reach the limit.
/// A reserve of a quarter lies beyond it, for owners that hold less than is left of that reserve.
constexpr bool has_share(std::int64_t own, std::int64_t total, std::int64_t limit) {
  return total < limit || own + (total - limit) < (limit + 3) / 4;
}

/// Owners take turns, and the items of each keep their order. O(log n) for each item.
template <class T>
class fair_queue {
public:
  void push(std::string_view owner, T item) {
    const auto of = owners_.try_emplace(std::string(owner)).first;
    ++of->second.items;
    of->second.last_round = std::max(of->second.last_round, round_) + 1;
    by_round_.emplace(of->second.last_round, entry{of->first, std::move(item)});
  }
  /// Takes the next item, or the one so many places behind it. It has to exist.
  T pop(std::size_t skipped = 0) {
    round_ = by_round_.begin()->first;
    const auto at = std::next(by_round_.begin(), static_cast<std::ptrdiff_t>(skipped));
    entry taken = std::move(at->second);
    by_round_.erase(at);
    if (--owners_.at(taken.owner).items == 0) owners_.erase(taken.owner);
    return std::move(taken.item);
  }

  bool empty() const { return by_round_.empty(); }
  std::size_t size() const { return by_round_.size(); }
  bool has_room(std::string_view owner, std::size_t limit) const {
    const auto of = owners_.find(owner);
    return size() < limit
           || has_share(of == owners_.end() ? 0 : of->second.items, std::ssize(by_round_),
                        static_cast<std::int64_t>(limit));
  }

private:
  struct entry {
    std::string owner;
    T item;
  };
  struct backlog {
    std::int64_t items = 0;
    std::uint64_t last_round = 0;
  };

  std::multimap<std::uint64_t, entry> by_round_;
  std::map<std::string, backlog, std::less<>> owners_; // those with items
  std::uint64_t round_ = 0;
};

} // namespace troupe
