// The cluster and the streams of a search.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "test/sim/rare_paths.hpp"

namespace troupe::test {

class cluster_simulation;

/// The orders of `member_operator`.
enum class member_changes : uint8_t { none, three_or_more, through_one, server_removal, regions };

/// With `troupe.sync=lazy`: how many nodes may lose their power. Beyond a minority, messages may be
/// lost, and only the replicas are judged.
enum class lazy_streams : uint8_t { none, cut_on_minority, cut_anywhere };

struct jetstream_shape {
  size_t nodes = 1;
  size_t jetstream_nodes = 1; // the first ones
  unsigned replicas = 1;
  bool is_in_memory = false;  // needs three replicas or more
  bool has_bad_disks = false; // in each seed, instead of in half of them
  member_changes changes = member_changes::none;
  /// With more than one, each is a cluster of `region_size` nodes, and gateways join them.
  size_t regions = 1;
  bool has_leaf_region = false;  // the last one extends the first by leaf connections instead
  bool has_options = false;      // `troupe.*`: linearizable gets, and the stream `jobs`
  bool changes_releases = false; // see `release_operator`
  bool toggles_paging = false;   // updates allow and forbid it for the stream `log`
  bool has_cold_storage = false; // for the stream `log`, which then has a short duplicate window
  lazy_streams lazy = lazy_streams::none;
  std::vector<rare_path> faults{}; // empty: the seed chooses among all that the shape survives
  bool is_logged = false; // faults, requests, answers and the servers' logs go to standard error
  /// Called before the servers start: to show that the checkers notice a broken rule.
  std::function<void(cluster_simulation&)> sabotage{};

  static constexpr size_t region_size = 3;
  size_t meta_voters() const { return jetstream_nodes - (has_leaf_region ? region_size : 0); }
};

} // namespace troupe::test
