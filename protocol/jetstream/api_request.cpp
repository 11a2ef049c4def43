#include "protocol/jetstream/api_request.hpp"

#include "protocol/headers.hpp"
#include "protocol/jetstream/request_reader.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/number_text.hpp"

namespace troupe {

void decode(json_decoder& d, api_time& out) {
  if (d.take_null()) return;
  const std::string_view raw = d.take_raw();
  if (!raw.starts_with('"')) return d.fail("Time.UnmarshalJSON: input is not a JSON string");
  const result<api_time> time = parse_api_time(raw.substr(1, raw.size() - 2));
  if (!time) return d.fail(time.error().context);
  out = *time;
}

void write_json(json_writer& w, const api_time& time) { w.value(to_text(time)); }

std::optional<api_error> check_empty_request(std::string_view body) {
  if (body.empty() || body == "{}") return std::nullopt;
  const json_extent found = find_whole_json_value(body);
  if (found.what == json_extent::kind::value && body[found.begin] == '{') {
    json_decoder d{body.substr(found.begin, found.end - found.begin), false};
    bool empty = true;
    d.each_member([&](const std::string&) {
      empty = false;
      d.fail("not empty"); // the rest does not matter
    });
    if (empty) return std::nullopt;
  }
  return make_api_error(api_errc::not_empty_request);
}

std::optional<api_error> check_required_api_level(std::string_view headers, int level) {
  constexpr std::string_view key = required_api_level_header;
  std::optional<std::string_view> wanted = find_header(headers, key);
  // Release 0.3.0 sends the shorter word with most scopes.
  if ((wanted == scope_api_level || wanted == "scope") && find_header(headers, scope_header))
    wanted = find_header(headers.substr(find_header_key(headers, key)), key);
  if (!wanted || wanted->empty()) return std::nullopt;
  const std::string_view text = wanted->substr(wanted->starts_with('+') ? 1 : 0);
  if (const auto n = parse_number<int64_t>(text); n && *n <= level) return std::nullopt;
  return make_api_error(api_errc::required_api_level);
}

} // namespace troupe
