// The releases in a JetStream cluster and its protocol level, for monitoring.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "protocol/release.hpp"

namespace troupe::observe {

struct member_release {
  std::string name;
  std::string release{};  // empty: it was not heard since this node's start
  level_number level = 0; // the highest that it speaks
  bool is_up = false;
};

struct pending_upgrade {
  level_number level = first_level;
  std::vector<std::string> enables; // as far as this release knows
  std::string obstacle;             // empty: `troupe cluster upgrade` can be run
};

struct release_snapshot {
  level_number level = 0; // 0: the node has no catalog
  std::vector<member_release> members;
  /// While a member speaks a higher level, or the releases differ.
  std::optional<pending_upgrade> upgrade;
};

} // namespace troupe::observe
