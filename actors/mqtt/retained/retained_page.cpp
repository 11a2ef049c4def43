#include "actors/mqtt/retained/retained_page.hpp"

#include "actors/mqtt/store/session_table.hpp"
#include "protocol/mqtt/message_headers.hpp"
#include "protocol/mqtt/retained_format.hpp"

namespace troupe::mqtt {

std::optional<page_request> read_page_request(std::string_view bytes, std::string_view reply) {
  auto asked = decode_fields<page_request>(bytes);
  if (!asked || asked->version < first_level || !channel_in(reply)
      || !is_sound(stored_filter{asked->filter}))
    return std::nullopt;
  return asked;
}

void page_writer::add(const message_parts& record, int64_t unix_ms) {
  const retained_value found = read_retained(record.headers, record.body, buffer_);
  if (found.body.empty() || expiry_of(record.headers).value_or(INT64_MAX) < unix_ms) return;
  items_(retained_item{found.qos, {record.subject, record.headers, found.body}});
  ++count_;
}

} // namespace troupe::mqtt
