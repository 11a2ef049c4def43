// What monitoring shows of MQTT sessions and their stores.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::observe {

struct mqtt_store_figures {
  uint64_t sessions = 0, connected = 0, subscriptions = 0, shared_groups = 0;
  uint64_t messages = 0; // that a session has yet to get or to acknowledge
};

struct mqtt_session_line {
  std::string client_id, user;
  bool is_connected = false;
  uint64_t subscriptions = 0, queued = 0, in_flight = 0;
  std::optional<int64_t> left_ms, expires_ms; // Unix time
};

struct mqtt_account {
  std::string name, domain;
  uint64_t connections = 0; // on this node
  std::string state;        // of the store, as the connections here find it; empty: none has asked
  std::string reason;       // why it has none, or gives no answer
  bool is_served_here = false;
  std::optional<mqtt_store_figures> store;
  std::vector<mqtt_session_line> sessions; // the largest backlog first
  uint64_t retained_in_memory = 0, retained_bytes = 0;
};

struct mqtt_query {
  std::string account;   // empty: those with connections or a store on this node
  std::string client_id; // empty: all
  uint32_t limit = 0;    // of each account's sessions; 0: no store is asked
};

} // namespace troupe::observe
