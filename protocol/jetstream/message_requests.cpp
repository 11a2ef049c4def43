#include "protocol/jetstream/message_requests.hpp"

#include "protocol/base64.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/message_record.hpp"

namespace troupe {

template <>
struct json_record<message_delete_request> {
  static constexpr std::string_view go_name = "JSApiMsgDeleteRequest";
  static constexpr auto fields = std::to_array<record_field<message_delete_request>>({
      field<&message_delete_request::seq>("seq"),
      field_if<&message_delete_request::no_erase>("no_erase"),
  });
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      message_get_request& out) {
  if (std::optional<api_error> e = decode_required(body, rule, out)) return e;
  const bool by_seq = out.seq > 0;
  const bool by_last = !out.last_by_subj.empty();
  const bool by_next = !out.next_by_subj.empty();
  const bool by_time = out.start_time.has_value();
  const bool conflict = (by_last && (by_seq || by_time || by_next)) || (by_seq && by_time);
  const bool nothing = !by_seq && !by_last && !by_next && !by_time;
  if (out.batch > 0 || out.max_bytes > 0 || conflict || nothing)
    return make_api_error(api_errc::bad_request);
  return std::nullopt;
}

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      message_delete_request& out) {
  return decode_required(body, rule, out);
}

std::string to_json(const message_get_request& request) {
  return to_json<message_get_request>(request);
}
std::string to_json(const message_delete_request& request) {
  return to_json<message_delete_request>(request);
}

std::string message_get_response(const stored_message& message) {
  std::string out;
  json_writer w{out};
  w.begin_object();
  w.member("type", response_type(api_call::message_get));
  w.key("message");
  w.begin_object();
  w.member("subject", message.subject);
  w.member("seq", message.seq);
  if (!message.headers.empty()) w.member("hdrs", base64_encode(message.headers));
  if (!message.data.empty()) w.member("data", base64_encode(message.data));
  w.key("time");
  write_json(w, message.time);
  w.end_object();
  w.end_object();
  return out;
}

} // namespace troupe
