// Runs the session store in `$MQTT_store`, and the pages of retained messages in `$MQTT_rmsgs`,
// wherever those streams are served: also on a node without an MQTT port.
#pragma once

#include <memory>

#include "actors/jetstream/stream/stream_tenant.hpp"
#include "actors/mqtt/node_board.hpp"

namespace troupe::config {
struct server_options;
}

namespace troupe::mqtt {

using link_test = bool (*)(const config::server_options&);

jetstream::tenant_factory make_tenant_factory(std::shared_ptr<node_board> board,
                                              link_test has_links);

} // namespace troupe::mqtt
