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

template <>
struct json_record<peer_request> {
  static constexpr std::string_view go_name = "JSApiStreamRemovePeerRequest";
  static constexpr auto fields = std::to_array<record_field<peer_request>>({
      field<&peer_request::peer>("peer"),
  });
};

template <>
struct json_record<server_request> {
  static constexpr std::string_view go_name = "JSApiMetaServerRemoveRequest";
  static constexpr auto fields = std::to_array<record_field<server_request>>({
      field<&server_request::peer>("peer"),
      field_if<&server_request::peer_id>("peer_id"),
  });
};

template <>
struct json_record<move_request> {
  static constexpr std::string_view go_name = "JSApiMetaServerStreamMoveRequest";
  static constexpr auto fields = std::to_array<record_field<move_request>>({
      field_if<&move_request::server>("server"),
      field_if<&move_request::cluster>("cluster"),
      field_if<&move_request::domain>("domain"),
      field_if<&move_request::tags>("tags"),
  });
};

template <>
struct json_record<rescue_request> {
  static constexpr std::string_view go_name = "JSApiMetaRescueRequest";
  static constexpr auto fields = std::to_array<record_field<rescue_request>>({
      field<&rescue_request::quorum_needed>("quorum_needed"),
  });
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      peer_request& out) {
  if (auto why = decode_required(body, rule, out)) return why;
  if (out.peer.empty()) return make_api_error(api_errc::bad_request);
  return std::nullopt;
}

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      server_request& out) {
  return decode_required(body, rule, out);
}

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      move_request& out) {
  return decode_request(body, rule, out);
}

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      rescue_request& out) {
  return decode_required(body, rule, out);
}

} // namespace troupe
