// What the channels, stores and retained memories of a node show in monitoring. Any thread: a lock
// is held for one update or one copy.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/observe/mqtt_snapshot.hpp"

namespace troupe::mqtt {

class node_board {
public:
  /// Replaces the part of its account's row that `owner` has set.
  void set(const void* owner, observe::mqtt_account part);
  void erase(const void* owner);
  /// By name.
  std::vector<observe::mqtt_account> read() const;

private:
  mutable std::mutex mutex_;
  std::map<const void*, observe::mqtt_account> parts_;
};

/// Counts it for /statusz, and logs it at most once in 10 s. The category is one of a few
/// constants.
void report_trouble(const std::string& account, std::string_view category, std::string text);

} // namespace troupe::mqtt
