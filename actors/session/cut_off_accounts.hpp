// The accounts whose leaf remote has `jetstream_cluster_migrate` and is down. Their replicas on
// this node are reluctant to lead.
//
// Any thread. `contains` takes no lock while there is none.
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace troupe {

class cut_off_accounts {
public:
  /// The steady times from which the accounts count as cut off.
  using schedule = std::multimap<std::string, std::chrono::nanoseconds>;

  void set(schedule next) {
    const std::lock_guard lock(mutex_);
    schedule_ = std::move(next);
  }
  /// Applies the schedule. The result changes with the accounts.
  unsigned advance(std::chrono::nanoseconds now) {
    const std::lock_guard lock(mutex_);
    std::set<std::string> due;
    for (const auto& [account, from] : schedule_)
      if (from <= now) due.insert(account);
    if (due != accounts_) ++changes_;
    accounts_ = std::move(due);
    has_any_ = !accounts_.empty();
    return changes_;
  }
  bool contains(const std::string& account) const {
    if (!has_any_) return false;
    const std::lock_guard lock(mutex_);
    return accounts_.contains(account);
  }

private:
  mutable std::mutex mutex_;
  schedule schedule_;
  std::set<std::string> accounts_;
  unsigned changes_ = 0;
  std::atomic<bool> has_any_{false};
};

} // namespace troupe
