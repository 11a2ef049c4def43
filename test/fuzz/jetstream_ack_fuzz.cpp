// An ack subject that was read is written and read again without a difference. No part of an ack's
// body is longer than it. The same holds for the header of a sourced message.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/ack_body.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/source_header.hpp"

namespace {

using namespace troupe;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text{reinterpret_cast<const char*>(data), size};
  const ack_body body = parse_ack(text);
  require(body.argument.size() <= text.size());
  require(!(body.delay && body.bad_delay));
  std::string_view reply = text;
  if (const std::string_view subject = take_stream_subject(reply); !subject.empty())
    require(std::string(reply).append("@").append(subject) == text);
  if (const auto at = read_source_header(text); at && at->key.find(' ') != std::string::npos)
    require(read_source_header(write_source_header(*at, "subject")) == at);
  const auto ack = parse_ack_subject(text);
  if (!ack) return 0;
  const bool is_short = ack->domain.data() == nullptr;
  if (!is_short && ack->domain.empty()) return 0; // would be written as "_"
  std::string written;
  append_ack_subject(written,
                     is_short ? ack_prefix(ack->stream, ack->consumer)
                              : ack_prefix(ack->domain, ack->account, ack->stream, ack->consumer),
                     *ack);
  require(parse_ack_subject(written) == ack);
  return 0;
}
