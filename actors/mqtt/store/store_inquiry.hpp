// An operator's question to a session store, from any node. Pure.
#pragma once

#include <string>
#include <vector>

#include "actors/mqtt/store/store_wire.hpp"
#include "actors/observe/mqtt_snapshot.hpp"

namespace troupe::observe {

void fields(auto& io, mqtt_store_figures& x) {
  io(x.sessions, x.connected, x.subscriptions, x.shared_groups, x.messages);
}
void fields(auto& io, mqtt_session_line& x) {
  io(x.client_id, x.user, x.is_connected, x.subscriptions, x.queued, x.in_flight, x.left_ms,
     x.expires_ms);
}

} // namespace troupe::observe

namespace troupe::mqtt {

class session_table;
class store_state;

struct inquiry {
  level_number version = first_level; // of the answer
  std::string client_id{};            // empty: all
  uint32_t limit = 0;
  bool removes = false; // that session
};
void fields(auto& io, inquiry& x) { io(x.version, x.client_id, x.limit, x.removes); }

struct inquiry_answer {
  observe::mqtt_store_figures figures{};
  std::vector<observe::mqtt_session_line> sessions{};
};
void fields(auto& io, inquiry_answer& x) { io(x.figures, x.sessions); }

observe::mqtt_store_figures figures_of(const store_state& state);
/// Lists as many sessions as fit `most_bytes`. O(subscriptions) without a client id.
inquiry_answer inquire(store_state& state, session_table& table, const inquiry& what,
                       size_t most_bytes);

} // namespace troupe::mqtt
