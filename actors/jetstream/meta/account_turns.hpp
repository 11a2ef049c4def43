// Shares the meta actor's time among accounts, and leaves its reactor time for sockets and beats.
//
// Jobs run at once until they have used a slice within one turn of the reactor. Later ones wait for
// the end of a pause, and accounts then take turns. An account finishes the requests that it has
// begun before it begins others; the jobs of each stage keep their order.
//
// Pure. The caller runs the jobs. The API's queue on each node bounds their number.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "protocol/fair_share.hpp"

namespace troupe::jetstream {

enum class job_stage : std::uint8_t { begins, goes_on };

template <class Job>
class account_turns {
public:
  using nanos = std::chrono::nanoseconds;

  void add(const std::string& account, job_stage stage, Job job) {
    backlog& of = jobs_[account];
    (stage == job_stage::begins ? of.beginning : of.going_on).push_back(std::move(job));
    waiting_.push(account, account);
  }
  /// `turn`: when the reactor's turn began. Nothing during a pause.
  std::optional<Job> take(nanos turn) {
    if (waiting_.empty() || turn < resume_at_) return std::nullopt;
    if (std::exchange(turn_, turn) != turn) used_ = {};
    const auto of = jobs_.find(waiting_.pop());
    auto& [going_on, beginning] = of->second;
    std::list<Job>& from = going_on.empty() ? beginning : going_on;
    std::optional<Job> job = std::move(from.front());
    from.pop_front();
    if (going_on.empty() && beginning.empty()) jobs_.erase(of);
    return job;
  }
  void on_done(nanos began, nanos ended) {
    used_ += ended - began;
    // A long job makes more work for this reactor: its entry, its stream, their subscriptions.
    if (used_ >= slice)
      resume_at_ = ended + std::clamp<nanos>(2 * (used_ - long_slice), pause, longest_pause);
  }
  nanos next_due() const { return waiting_.empty() ? nanos::max() : resume_at_; }

private:
  static constexpr std::chrono::microseconds slice{3000}, long_slice{4000};
  static constexpr std::chrono::microseconds pause{500}, longest_pause{10'000};

  struct backlog {
    std::list<Job> going_on, beginning;
  };

  std::map<std::string, backlog> jobs_;
  fair_queue<std::string> waiting_; // an account for each job
  nanos turn_{}, used_{}, resume_at_{};
};

} // namespace troupe::jetstream
