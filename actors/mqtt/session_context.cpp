#include "actors/mqtt/session_context.hpp"

#include "actors/mqtt/packet_trace.hpp"

namespace troupe::mqtt {

void session_context::send(std::string_view packet) const {
  if (rules.is_traced) [[unlikely]]
    port.trace(traced_answer(packet));
  port.send(packet);
}

} // namespace troupe::mqtt
