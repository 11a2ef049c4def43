// A queue in front of a number of places, at which accounts take turns. An account takes another
// place only while it has fewer than twice the free ones: one account holds at most two thirds,
// the next one two thirds of the rest. So work that hangs leaves places to the others. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {

template <class Work>
class shared_places {
public:
  explicit shared_places(std::size_t places) : free_(places) {}

  void push(const std::string& account, Work work) {
    share& of = shares_[account];
    if (of.waiting.empty()) turns_.push_back(&of);
    of.waiting.push_back(std::move(work));
  }
  /// The work has a place until `release`.
  std::optional<Work> pop() {
    if (free_ == 0) return std::nullopt;
    const auto turn =
        std::ranges::find_if(turns_, [this](const share* of) { return of->places < 2 * free_; });
    if (turn == turns_.end()) return std::nullopt;
    share& of = **turn;
    std::optional<Work> out = std::move(of.waiting.front());
    of.waiting.pop_front();
    ++of.places;
    --free_;
    if (of.waiting.empty()) turns_.erase(turn);
    else turns_.splice(turns_.end(), turns_, turn);
    return out;
  }
  void release(const std::string& account) {
    const auto at = shares_.find(account);
    invariant(at != shares_.end() && at->second.places > 0);
    ++free_;
    if (--at->second.places == 0 && at->second.waiting.empty()) shares_.erase(at);
  }
  bool is_idle() const { return shares_.empty(); }

private:
  struct share {
    std::deque<Work> waiting;
    std::size_t places = 0;
  };

  std::map<std::string, share> shares_;
  std::list<share*> turns_; // those with work that waits
  std::size_t free_;
};

} // namespace troupe::jetstream
