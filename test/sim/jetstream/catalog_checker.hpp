// Judges the creations, updates, deletions and infos of one stream name: they have to be
// linearizable as a register that holds the label of a configuration, or nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "test/sim/jetstream/history.hpp"

namespace troupe::test {

struct catalog_history {
  static constexpr size_t most_steps = 64;
  static constexpr uint64_t absent = 0, any_label = UINT64_MAX;

  enum class action : uint8_t {
    create, // a server may repeat it until the answer
    update,
    remove,
    read,
    /// Answered by the stream's leader, which may outlast the deletion for a moment.
    leader_read,
  };
  /// An order without an end is not confirmed, and may take effect any time.
  struct step {
    action what = action::read;
    uint64_t label = absent;
    call_span span;
  };

  std::string name;
  std::vector<step> steps{};
};

/// The violation; empty if there is none.
std::string check_catalog(const catalog_history& history);

} // namespace troupe::test
