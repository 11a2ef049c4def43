// Why a connection ends, in the server's terms and in those of MQTT. Pure.
#pragma once

#include "protocol/client/error_text.hpp"
#include "protocol/mqtt/packet.hpp"

namespace troupe::mqtt {

reason code_of(closed_reason why, bool is_lame_duck);
closed_reason closed_reason_of(reason code);
/// False: the client is gone, or would not read them.
bool takes_last_words(closed_reason why);

} // namespace troupe::mqtt
