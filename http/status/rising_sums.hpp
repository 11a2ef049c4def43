// Sums of counters whose owners come and go, such as the connections to one peer. A plain sum would
// fall when an owner ends, and Prometheus takes each fall for a restart. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace troupe::http {

class rising_sums {
public:
  using counts = std::array<uint64_t, 5>;
  /// Absent owners and series are remembered, since they may return, up to this number.
  static constexpr size_t max_absent = 4096;

  /// Adds what the owner has counted since the last round. Call it once a round for each owner.
  void add(const std::string& series, const std::string& owner, const counts& now) {
    const std::string key = series + '\0' + owner;
    if (now == counts{} && !entries_.contains(key)) return; // most actors never restart
    counts &sum = touch(series), &before = touch(key);
    for (size_t i = 0; i < now.size(); ++i)
      if (now[i] > before[i]) sum[i] += now[i] - before[i];
    before = now;
  }
  counts sum(const std::string& series) { return touch(series); }
  void end_round() {
    if (entries_.size() > present_ + max_absent)
      std::erase_if(entries_, [this](const auto& one) { return one.second.round != round_; });
    ++round_;
    present_ = 0;
  }

private:
  struct entry {
    counts values{};
    uint64_t round = 0;
  };

  counts& touch(const std::string& key) {
    entry& found = entries_[key];
    if (found.round != round_) ++present_;
    found.round = round_;
    return found.values;
  }

  std::map<std::string, entry> entries_;
  uint64_t round_ = 1;
  size_t present_ = 0;
};

} // namespace troupe::http
