// /metrics: figures of the node for Prometheus and its kind. Names: docs/reference/monitoring.md. Pure.
#pragma once

#include "actors/observe/cluster_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "http/endpoints/varz.hpp"
#include "http/monitor_source.hpp"
#include "http/open_metrics.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::http {

/// At most so many accounts have figures of their own; the others are counted.
inline constexpr size_t metrics_accounts_max = 1000;

struct node_status;

struct metrics_view {
  const observe::node_snapshot& node;
  const std::vector<observe::reactor_snapshot>& reactors;
  const observe::sublist_stats& subscriptions;
  const observe::actor_snapshot& actors;
  const observe::cluster_snapshot& cluster;
  bool healthy = true;
  process_usage usage;
  const std::map<std::string, uint64_t>& requests;
  reload_outcomes reloads = {};
  const observe::jetstream_snapshot* jetstream = nullptr;
  const node_status* status = nullptr;
  std::vector<observe::mqtt_account> mqtt = {};
};

std::string render_metrics(const metrics_view& view, metrics_format format = metrics_format::open_metrics);

} // namespace troupe::http
