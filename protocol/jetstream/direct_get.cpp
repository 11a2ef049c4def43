#include "protocol/jetstream/direct_get.hpp"

#include "protocol/headers.hpp"
#include "protocol/jetstream/message_record.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/subject/collision_search.hpp"

namespace troupe {
namespace {

constexpr direct_get_refusal empty_get{408, "Empty Request"};
constexpr direct_get_refusal malformed_get{408, "Malformed Request"};
constexpr direct_get_refusal bad_get{408, "Bad Request"};
constexpr direct_get_refusal oversized_get{413, "Request Too Large"};

/// Leaves the block open for more lines.
void write_origin_headers(std::string& block, std::string_view stream,
                          const stored_message& message) {
  if (is_header_block(message.headers)) {
    block = message.headers;
    block.resize(block.size() - 2);
  } else { // none, or a malformed one of a client: its fields are kept
    block = header_line;
    header_cursor fields{message.headers};
    while (const auto field = fields.next())
      append_header_line(block, field->key, field->value);
  }
  append_header_line(block, "Nats-Stream", stream);
  append_header_line(block, "Nats-Subject", message.subject);
  append_header_line(block, "Nats-Sequence", std::to_string(message.seq));
  block += "Nats-Time-Stamp: ";
  append_text(block, message.time);
  block += "\r\n";
}

} // namespace

std::optional<direct_get_refusal> read_direct_get(std::string_view body, message_get_request& out,
                                                  size_t size_factor) {
  if (body.empty()) return empty_get;
  if (is_oversized_request(body, size_factor)) return oversized_get;
  if (!decode_document(body, unknown_fields::ignored, out).empty()) return malformed_get;
  const bool by_seq = out.seq > 0;
  const bool by_last = !out.last_by_subj.empty();
  const bool by_next = !out.next_by_subj.empty();
  const bool by_time = out.start_time.has_value();
  const bool by_subjects = !out.multi_last.empty();
  if (!by_seq && !by_last && !by_next && !by_time && !by_subjects) return empty_get;
  const bool conflict = (by_last && (by_seq || by_time || by_next || by_subjects || out.batch > 0))
                        || (by_seq && by_time) || (by_next && by_subjects)
                        || (out.up_to_seq > 0 && out.up_to_time.has_value());
  if (conflict) return bad_get;
  if (total_weight(out.multi_last) > max_listed_subjects * size_factor) return oversized_get;
  return std::nullopt;
}

std::optional<direct_get_refusal> read_direct_get(std::string_view subject, std::string_view body,
                                                  message_get_request& out) {
  if (is_oversized_request(body)) return oversized_get;
  if (!body.empty() && !decode_document(body, unknown_fields::ignored, out).empty())
    return malformed_get;
  message_get_request allowed;
  allowed.max_bytes = out.max_bytes;
  allowed.no_hdr = out.no_hdr;
  if (subject.empty() || out != allowed) return bad_get;
  out.last_by_subj = subject;
  return std::nullopt;
}

void write_direct_get_headers(std::string& block, std::string_view stream,
                              const stored_message& message,
                              const std::optional<direct_get_place>& place) {
  write_origin_headers(block, stream, message);
  if (place) {
    append_header_line(block, "Nats-Num-Pending", std::to_string(place->num_pending));
    append_header_line(block, "Nats-Last-Sequence", std::to_string(place->last_seq));
  }
  block += "\r\n";
}

void write_republish_headers(std::string& block, std::string_view stream,
                             const stored_message& message, uint64_t previous, bool headers_only) {
  write_origin_headers(block, stream, message);
  append_header_line(block, "Nats-Last-Sequence", std::to_string(previous));
  if (headers_only) append_header_line(block, "Nats-Msg-Size", std::to_string(message.data.size()));
  block += "\r\n";
}

std::string direct_get_end(const direct_get_place& end, std::optional<uint64_t> up_to_seq) {
  header_builder block{204, "EOB"};
  block.add("Nats-Num-Pending", std::to_string(end.num_pending));
  block.add("Nats-Last-Sequence", std::to_string(end.last_seq));
  if (up_to_seq) block.add("Nats-UpTo-Sequence", std::to_string(*up_to_seq));
  return block.finish();
}

} // namespace troupe
