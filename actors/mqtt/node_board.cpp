#include "actors/mqtt/node_board.hpp"

#include "actors/observe/incidents.hpp"
#include "actors/observe/log_interval.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::mqtt {

void node_board::set(const void* owner, observe::mqtt_account part) {
  const std::lock_guard lock(mutex_);
  parts_.insert_or_assign(owner, std::move(part));
}

void node_board::erase(const void* owner) {
  const std::lock_guard lock(mutex_);
  parts_.erase(owner);
}

std::vector<observe::mqtt_account> node_board::read() const {
  std::map<std::string, observe::mqtt_account> rows;
  const std::lock_guard lock(mutex_);
  for (const auto& [owner, part] : parts_) {
    observe::mqtt_account& row = rows[part.name];
    row.name = part.name;
    row.connections += part.connections;
    row.retained_in_memory += part.retained_in_memory;
    row.retained_bytes += part.retained_bytes;
    row.is_served_here |= part.is_served_here;
    if (part.store) row.store = part.store;
    if (!part.domain.empty()) row.domain = part.domain;
    if (part.state.empty() || row.state == "waiting") continue;
    row.state = part.state;
    row.reason = part.reason;
  }
  std::vector<observe::mqtt_account> all;
  all.reserve(rows.size());
  for (auto& [name, row] : rows)
    all.push_back(std::move(row));
  return all;
}

void report_trouble(const std::string& account, std::string_view category, std::string text) {
  static std::mutex mutex;
  static std::map<std::string, observe::log_interval, std::less<>> intervals;
  bool is_due = false;
  {
    const std::lock_guard lock(mutex);
    is_due = intervals[std::string(category)].is_due();
  }
  if (is_due) log::warn("MQTT in account {}: {}", go_quote(account), text);
  observe::incident event;
  event.kind = observe::incident_kind::mqtt_store;
  event.category = category;
  event.account = account;
  event.reason = text.substr(0, text.find("; last "));
  if (event.reason != text) event.detail = std::move(text);
  observe::record_incident(std::move(event));
}

} // namespace troupe::mqtt
