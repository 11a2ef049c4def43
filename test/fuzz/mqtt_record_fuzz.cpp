// A Sparkplug payload keeps only its last timestamp. A retained record has a sound header block for
// any topic and user, and gives back its body and QoS. Any bytes can be read as such a record.
#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/headers.hpp"
#include "protocol/line_word.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/retained_format.hpp"
#include "protocol/mqtt/sparkplug.hpp"
#include "protocol/mqtt/topic.hpp"

namespace {

using namespace troupe;
using namespace troupe::mqtt;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

void check_timestamp(std::string_view payload) {
  std::string first, second, direct;
  if (!with_timestamp(payload, 1, first)) return;
  require(with_timestamp(first, INT64_MAX, second) && with_timestamp(payload, INT64_MAX, direct));
  require(second == direct && second != first && first.size() <= payload.size() + 2);
}

void check_record(std::string_view bytes) {
  std::string subject, buffer;
  if (!to_subject(bytes, subject)) subject = "a";
  require(sparkplug_kind_of(subject) == sparkplug_kind_of_any(subject));
  const auto qos = static_cast<uint8_t>(bytes.size() % 3);
  const std::string block =
      retained_block(subject, plain_block(qos), bytes.empty(), {"node", bytes});
  require(is_header_block(block));
  header_cursor lines(block);
  while (const auto line = lines.next())
    require(line->key.starts_with("Nmqtt-"));
  const retained_value back = read_retained(block, bytes, buffer);
  require(back.body == bytes && (bytes.empty() || back.qos == qos));
  require(read_retained({}, bytes, buffer).qos <= 2
          && read_retained(bytes, bytes, buffer).qos <= 2);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes{reinterpret_cast<const char*>(data), size};
  check_timestamp(bytes);
  check_record(bytes);
  return 0;
}
