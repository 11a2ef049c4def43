// What the sources of this folder share: JSON of times, and requests read by the tables of their
// structs.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/record.hpp"

namespace troupe {

/// Go has it in a struct of its own, which errors name.
template <>
struct json_record<api_offset> {
  static constexpr std::string_view go_name = "ApiPagedRequest";
  static constexpr auto fields = std::to_array<record_field<api_offset>>({
      field<&api_offset::offset>("offset", "int"),
  });
};

void decode(json_decoder& d, api_time& out);
void write_json(json_writer& w, const api_time& time);

/// Reads one document that is the whole text, as Go's json.Unmarshal wants it. Returns its error,
/// or nothing.
template <recorded T>
std::string decode_document(std::string_view text, unknown_fields rule, T& out) {
  const json_extent found = find_whole_json_value(text);
  if (found.what != json_extent::kind::value) return found.fault;
  json_decoder d{text.substr(found.begin, found.end - found.begin),
                 rule == unknown_fields::refused};
  decode(d, out);
  return d.error();
}

/// Reads one document after the other, and no unknown fields. Returns the error, or nothing.
template <recorded T>
std::string decode_documents(std::string_view body, T& out) {
  size_t done = 0;
  while (true) {
    const std::string_view rest = body.substr(done);
    const json_extent found = find_json_value(rest);
    if (found.what == json_extent::kind::nothing) return {};
    if (found.what == json_extent::kind::incomplete) return "unexpected EOF";
    if (found.what == json_extent::kind::malformed) {
      return found.fault + " at offset " + std::to_string(done + found.end);
    }
    json_decoder d{rest.substr(found.begin, found.end - found.begin), true};
    decode(d, out);
    if (!d.error().empty()) return d.error();
    done += found.end;
  }
}

/// The body of a request, as the Go server reads it: strictly at first, and once more if it may be
/// lenient. A body without any document is no error. Error: 10025.
template <recorded T>
std::optional<api_error> decode_request(std::string_view body, unknown_fields rule, T& out) {
  std::string fault = decode_documents(body, out);
  if (!fault.empty() && rule == unknown_fields::ignored) fault = decode_document(body, rule, out);
  if (fault.empty()) return std::nullopt;
  return make_api_error(api_errc::invalid_json, fault);
}

/// As `decode_request`, but a body without members is a bad request, whatever it would mean.
template <recorded T>
std::optional<api_error> decode_required(std::string_view body, unknown_fields rule, T& out) {
  if (!check_empty_request(body)) return make_api_error(api_errc::bad_request);
  return decode_request(body, rule, out);
}

/// `decode_request` for a request with a `page`. A body that is no object asks for the first one.
template <recorded T>
std::optional<api_error> decode_paged_request(std::string_view body, unknown_fields rule, T& out) {
  if (!looks_like_json_container(body)) return std::nullopt;
  std::optional<api_error> e = decode_request(body, rule, out);
  out.page.offset = std::max<int64_t>(out.page.offset, 0);
  return e;
}

} // namespace troupe
