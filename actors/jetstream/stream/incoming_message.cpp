#include "actors/jetstream/stream/incoming_message.hpp"

#include "protocol/headers.hpp"
#include "protocol/jetstream/dead_letter.hpp"

namespace troupe::jetstream {

void incoming_message::set_headers(std::string block) {
  headers = headers_ = std::move(block);
  said = read_publish_headers(headers);
}

void incoming_message::clean_headers() {
  said = read_publish_headers(headers);
  // Consumers would take a message with a status for one of the server's.
  if (!headers.starts_with(header_line)) set_headers(remove_header_status(headers));
  if (said.has_request_info) set_headers(remove_header(headers, "Nats-Request-Info"));
  // Otherwise each delivery of the stored message would be traced.
  if (said.has_trace_destination)
    set_headers(set_header(headers, "Nats-Trace-Dest", "trace disabled"));
  if (origin == message_origin::client) return;
  for (const std::string_view prefix : {"Nats-Expected-", "Nats-Batch-"})
    if (headers.find(prefix) != std::string_view::npos)
      set_headers(remove_headers_with_prefix(headers, prefix));
}

bool incoming_message::is_letter() const {
  return headers.find(dead_stream_header) != std::string_view::npos;
}

} // namespace troupe::jetstream
