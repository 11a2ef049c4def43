// An MQTT session answers the same to a turn's input in one piece and in any chunks. It sends only
// whole packets, and routes nothing that would break a protocol line (the fixture traps on that).
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>

#include "test/actors/fixtures/mqtt_session.hpp"

namespace {

using namespace troupe;

auto answers(uint8_t choice, std::string_view in, size_t chunk) {
  test::mqtt_session s;
  s.settings.max_payload = 300;
  s.options.max_ack_pending = 2;
  s.core.use({&s.settings, &s.options, (choice & 4) != 0});
  const auto level = (choice & 1) != 0 ? mqtt::version::v5 : mqtt::version::v3_1_1;
  if ((choice & 2) != 0)
    s.hear(test::mqtt_connect{level}.packet() + test::mqtt_subscribe(level, "#", 2));
  for (size_t at = 0; at < in.size() && !s.closed; at += chunk)
    s.read(in.substr(at, chunk));
  s.account->settle();
  s.pass(std::chrono::seconds(31));
  s.shut();
  for (const std::string& packet : s.sent)
    if (mqtt::frame whole;
        mqtt::read_frame(packet, SIZE_MAX, whole) || whole.bytes != packet.size())
      __builtin_trap();
  return std::tuple(s.sent, s.published, s.closed);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2 || size > 4000) return 0;
  const std::string_view in{reinterpret_cast<const char*>(data) + 1, size - 1};
  if (answers(data[0], in, in.size()) != answers(data[0], in, 1 + (data[0] >> 3))) __builtin_trap();
  return 0;
}
