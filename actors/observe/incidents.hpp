// Events that an operator has to know of and that leave no state behind, such as a refused login.
// Repetitions are counted in one entry.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/observe/snapshots.hpp"

namespace troupe::observe {

enum class incident_kind : uint8_t {
  login_failed,
  tls_failed,
  slow_consumer,
  connection_limit,
  line_refused,
  mqtt_left_out,
  mqtt_store,
  acks_dropped,
  publishes_dropped,
  dead_letters,
  rate_limited,
  tag_ignored,
  option_removed,
  replication_refused,
  old_store,
  ids_lost,
  possible_loss,
  read_failed, // `detail`: the cause
  duplicate_server,
  issuer_failed, // `reason`: its name; `detail`: the cause
  audit_lines_lost,
  reload_failed,
};

struct incident {
  incident_kind kind = incident_kind::login_failed;
  /// One of a fixed set of texts, so it can be the label of a metric.
  std::string category;
  // Incidents with equal values here are repetitions.
  std::string reason, account, user, stream, consumer;
  // Of the latest repetition. The name tells slow consumers apart too.
  std::string client_name, ip, detail;
  uint64_t cid = 0;

  uint64_t count = 0; // an event that is recorded may stand for several; 0 counts as 1
  wall_time first{}, last{};
};

/// Pure. Each kind has its own bound, so a flood of one kind hides no other.
class incident_table {
public:
  static constexpr size_t entries_max = 32;
  static constexpr size_t text_bytes_max = 512;
  /// After such a pause a repetition counts from 1 again.
  static constexpr std::chrono::minutes episode_gap{5};

  struct of_kind {
    std::vector<incident> entries;          // the latest last
    std::map<std::string, uint64_t> totals; // by category, since the start
  };

  void add(incident event, wall_time now);
  /// Its cause is mended. The totals stay.
  void withdraw(const incident& event);
  const of_kind& operator[](incident_kind kind) const { return kinds_[static_cast<size_t>(kind)]; }

private:
  std::array<of_kind, static_cast<size_t>(incident_kind::reload_failed) + 1> kinds_;
};

/// The table of the process. Any thread: its lock is held for one update or one copy.
void record_incident(incident event);
void withdraw_incident(const incident& event);
incident_table recorded_incidents();

} // namespace troupe::observe
