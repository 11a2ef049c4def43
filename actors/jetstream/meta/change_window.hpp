// Lets each client have a few changes of the catalog under way through this node. Its further
// requests wait in their order, so a burst goes at the cluster's pace and does not run out of time.
// Each quick change widens the window by one, and each slow one narrows it.
//
// Pure. The API's queue bounds the number of those that wait.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace troupe::jetstream {

template <class Job>
class change_window {
public:
  using nanos = std::chrono::nanoseconds;

  struct entry {
    Job job;
    bool is_change = false;
    /// Its arrival, or the last time since that a change before it was served.
    nanos waits_since{};
  };

  void add(const std::string& client, entry one) {
    const auto at = lanes_.try_emplace(client).first;
    at->second.waiting.push_back(std::move(one));
    review(at);
  }
  bool has_next() const { return !ready_.empty(); }
  /// A change is under way from here until `on_end`.
  std::optional<entry> take() {
    if (ready_.empty()) return std::nullopt;
    const auto at = lanes_.find(*ready_.begin());
    lane& of = at->second;
    entry one = std::move(of.waiting.front());
    of.waiting.pop_front();
    one.waits_since = std::max(one.waits_since, of.served_at);
    if (one.is_change) ++of.under_way;
    review(at);
    return one;
  }
  /// `was_served`: false if the cluster has left it undecided.
  void on_end(const std::string& client, bool was_served, nanos began, nanos now) {
    const auto at = lanes_.find(client);
    lane& of = at->second;
    --of.under_way;
    if (was_served) of.served_at = now;
    of.width = std::clamp(now - began < quick ? of.width + 1 : of.width - 1, narrowest, widest);
    review(at);
  }
  std::list<entry> take_all() {
    std::list<entry> all;
    for (auto& [client, of] : lanes_)
      all.splice(all.end(), of.waiting);
    ready_.clear();
    return all;
  }

private:
  static constexpr std::size_t narrowest = 8, widest = 64;
  // The width can double before a change shows it, and a request has 3 s.
  static constexpr std::chrono::milliseconds quick{750};

  struct lane {
    std::list<entry> waiting;
    std::size_t under_way = 0, width = narrowest;
    nanos served_at{};
  };
  using lane_map = std::map<std::string, lane>;

  void review(typename lane_map::iterator at) {
    const lane& of = at->second;
    if (!of.waiting.empty() && (!of.waiting.front().is_change || of.under_way < of.width))
      ready_.insert(at->first);
    else ready_.erase(at->first);
    if (of.waiting.empty() && of.under_way == 0) lanes_.erase(at);
  }

  lane_map lanes_;
  std::set<std::string> ready_; // the clients whose first request may begin
};

} // namespace troupe::jetstream
