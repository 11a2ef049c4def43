#include "protocol/jetstream/backup_requests.hpp"

#include <algorithm>

#include "protocol/jetstream/line_rules.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/reserved_subject.hpp"
#include "protocol/jetstream/response_writer.hpp"
#include "protocol/jetstream/stream_record.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {

template <>
struct json_record<snapshot_request> {
  static constexpr std::string_view go_name = "JSApiStreamSnapshotRequest";
  static constexpr auto fields = std::to_array<record_field<snapshot_request>>({
      field<&snapshot_request::deliver_subject>("deliver_subject"),
      field_if<&snapshot_request::no_consumers>("no_consumers"),
      field_if<&snapshot_request::chunk_size>("chunk_size", "int"),
      field_if<&snapshot_request::window_size>("window_size", "int"),
      field_if<&snapshot_request::check_messages>("jsck"),
      field_if<&snapshot_request::from>("troupe_from"),
  });
};

template <>
struct json_record<restore_request> {
  static constexpr std::string_view go_name = "JSApiStreamRestoreRequest";
  static constexpr auto fields = std::to_array<record_field<restore_request>>({
      field<&restore_request::config>("config"),
      field_if<&restore_request::created>("troupe_created"),
      // Skipped: the archive has the state that counts.
      {"state",
       {},
       [](json_decoder& d, restore_request&, std::string_view) { d.take_raw(); },
       [](json_writer&, std::string_view, const restore_request&) {}},
  });
};

namespace {

struct restore_outline {
  std::string_view state;
};

} // namespace

template <>
struct json_record<restore_outline> {
  static constexpr std::string_view go_name = "JSApiStreamRestoreRequest";
  static constexpr auto fields = std::to_array<record_field<restore_outline>>({
      {"state",
       {},
       [](json_decoder& d, restore_outline& out, std::string_view) { out.state = d.take_raw(); },
       [](json_writer&, std::string_view, const restore_outline&) {}},
  });
};

bool is_oversized_restore(std::string_view body, size_t size_factor) {
  const size_t factor = size_factor * restore_bound_factor;
  if (body.size() > factor * max_request_bytes) return true;
  const size_t most = factor * max_request_values;
  const size_t values = count_json_values(body);
  if (values <= most) return false;
  restore_outline outline;
  return !decode_document(body, unknown_fields::ignored, outline).empty()
         || values > most + count_json_values(outline.state);
}

bool is_sendable_subject(std::string_view subject) {
  return subject.size() <= UINT16_MAX && is_valid_subject(subject);
}

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      snapshot_request& out) {
  if (!check_empty_request(body)) return make_api_error(api_errc::bad_request);
  if (auto why = decode_request(body, rule, out)) return why;
  if (!is_valid_publish_subject(out.deliver_subject)
      || out.deliver_subject.size() > max_configured_subject_bytes
      || is_forbidden_destination(out.deliver_subject))
    return make_api_error(api_errc::snapshot_deliver_subject_invalid);
  constexpr int64_t kib = 1024, mib = kib * kib;
  out.chunk_size = std::clamp(out.chunk_size == 0 ? 128 * kib : out.chunk_size, kib, mib);
  out.window_size =
      std::clamp(out.window_size == 0 ? 8 * mib : out.window_size, out.chunk_size, 32 * mib);
  return std::nullopt;
}

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      restore_request& out) {
  if (!check_empty_request(body)) return make_api_error(api_errc::bad_request);
  return decode_request(body, rule, out);
}

std::string snapshot_response(const stream_info& info) {
  return write_response(api_call::stream_snapshot, [&](json_writer& w) {
    write_member(w, "config", info.config);
    write_member(w, "state", info.state);
  });
}

std::string restore_response(std::string_view deliver_subject) {
  return write_response(api_call::stream_restore,
                        [&](json_writer& w) { w.member("deliver_subject", deliver_subject); });
}

} // namespace troupe
