#include "actors/jetstream/requests/forwarded_request.hpp"

#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/line_word.hpp"

namespace troupe::jetstream {

void fields(auto& io, forwarded_request& x) {
  io(x.subject, x.headers, x.body, x.requester, x.purpose, x.version, x.time_left);
  io.since(2, x.sender);
}

std::string encode_forwarded(const forwarded_request& request, level_number level) {
  return encode_fields(request, level);
}

std::optional<forwarded_request> decode_forwarded(std::string_view bytes) {
  auto out = decode_fields<forwarded_request>(bytes);
  if (!out || out->purpose > request_purpose::migration || out->time_left.count() < 0
      || out->time_left > std::chrono::minutes(1) || !is_line_word(out->subject)
      || out->sender > request_sender::detoured_command
      || parse_api_subject(out->subject).stream.empty()
      || (!out->requester.empty()
          && find_whole_json_value(out->requester).what != json_extent::kind::value))
    return std::nullopt;
  return out;
}

} // namespace troupe::jetstream
