#include "protocol/jetstream/cluster_requests.hpp"

#include "protocol/jetstream/stream_record.hpp"

namespace troupe {

template <>
struct json_record<step_down_request> {
  static constexpr std::string_view go_name = "JSApiLeaderStepdownRequest";
  static constexpr auto fields = std::to_array<record_field<step_down_request>>({
      field_if<&step_down_request::placement>("placement"),
  });
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      step_down_request& out) {
  if (!looks_like_json_container(body)) return std::nullopt;
  return decode_request(body, rule, out);
}

} // namespace troupe
