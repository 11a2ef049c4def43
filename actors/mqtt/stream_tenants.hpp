// Runs the session store in `$MQTT_store`, and the pages of retained messages in `$MQTT_rmsgs`,
// wherever those streams are served: also on a node without an MQTT port.
#pragma once

#include <memory>

#include "actors/jetstream/stream/stream_tenant.hpp"
#include "actors/mqtt/node_board.hpp"

namespace troupe::mqtt {

jetstream::tenant_factory make_tenant_factory(std::shared_ptr<node_board> board);

} // namespace troupe::mqtt
