#include "protocol/jetstream/request_body.hpp"

#include "protocol/jetstream/consumer_requests.hpp"
#include "protocol/jetstream/consumer_rules.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "protocol/jetstream/stream_requests.hpp"

namespace troupe {

std::optional<api_error> check_request_body(const api_subject& subject, std::string_view body,
                                            unknown_fields rule, bool clustered) {
  const auto read = [&](auto asked) { return read_request(body, rule, asked); };
  switch (subject.call) {
  case api_call::stream_info:
    return read(stream_info_request{});
  case api_call::stream_purge:
    return read(stream_purge_request{});
  case api_call::message_get:
    return read(message_get_request{});
  case api_call::message_delete:
    return read(message_delete_request{});
  case api_call::consumer_names:
  case api_call::consumer_list:
    return read(consumer_list_request{});
  case api_call::consumer_pause:
    return read(consumer_pause_request{});
  case api_call::consumer_info:
  case api_call::consumer_delete:
    return check_empty_request(body);
  case api_call::consumer_unpin: {
    consumer_unpin_request asked;
    return read_request(body, asked);
  }
  case api_call::consumer_create:
  case api_call::consumer_durable_create: {
    create_consumer_request asked;
    if (auto why = read_request(body, rule, asked)) return why;
    return check_consumer_request(subject, asked, clustered);
  }
  default:
    return std::nullopt;
  }
}

} // namespace troupe
