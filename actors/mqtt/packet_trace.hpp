// Lines of the protocol trace for MQTT packets. A client's texts are quoted, and its password is
// left out. Pure.
#pragma once

#include <string>
#include <string_view>

#include "protocol/mqtt/decoder.hpp"
#include "protocol/mqtt/encoder.hpp"

namespace troupe::mqtt {

/// A client's packet, also one with a flaw.
std::string traced_packet(const frame& in, version level);
/// A whole packet of the server that is no PUBLISH.
std::string traced_answer(std::string_view packet);
std::string traced_delivery(const publish_head& head);

} // namespace troupe::mqtt
