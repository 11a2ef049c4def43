// /metrics: figures of the node for Prometheus and its kind. Names: docs/reference/monitoring.md. Pure.
#pragma once

#include "actors/observe/cluster_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "http/endpoints/varz.hpp"
#include "http/monitor_source.hpp"
#include "http/open_metrics.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::http {

/// At most so many accounts have figures of their own; the others are counted.
inline constexpr size_t metrics_accounts_max = 1000;

class rising_sums;
struct node_status;

struct metrics_view {
  const observe::node_snapshot& node;
  const std::vector<observe::reactor_snapshot>& reactors;
  const node_status& status;
  process_usage usage;
  std::map<std::string, uint64_t> requests;
  reload_outcomes reloads;
  // These stay empty if the node does not answer, and their families are left out.
  const std::vector<observe::account_snapshot>* accounts = nullptr;
  const observe::cluster_snapshot* cluster = nullptr;
  const observe::jetstream_snapshot* jetstream = nullptr;
  const observe::actor_snapshot* actors = nullptr;
  std::optional<bool> healthy = {};
  std::vector<observe::mqtt_account> mqtt = {};
  observe::busy_snapshot busy = {};
};

/// `sums` carries the counts of ended accounts and actors from scrape to scrape.
std::string render_metrics(const metrics_view& view, rising_sums& sums, metrics_format format);

} // namespace troupe::http
