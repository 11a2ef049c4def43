// The flags by which `troupe restore` changes streams. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::config {

struct restore_flags {
  std::map<std::string, std::string, std::less<>> names; // the new ones, by the saved ones
  std::string account, cluster;
  std::vector<std::string> tags, subjects;
  bool no_placement = false, no_consumers = false;

  bool has_placement() const { return !cluster.empty() || !tags.empty(); }
  /// Returns what the flag expects if `text` is not that. Nothing: it is none of these flags.
  std::optional<std::string> set(std::string_view flag, const std::string& text);
  /// Returns what is wrong with them together.
  std::string check(bool has_stream) const;
};

} // namespace troupe::config
