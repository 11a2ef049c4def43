#include "protocol/jetstream/stream_config.hpp"

#include <utility>

#include "protocol/jetstream/stream_record.hpp"

namespace troupe {

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      stream_config_request& out) {
  return decode_request(body, rule, out);
}

result<stream_config> read_stream_config(std::string_view json) {
  stream_config config;
  std::string fault = decode_document(json, unknown_fields::refused, config);
  if (!fault.empty()) return error{errc::malformed, std::move(fault)};
  return config;
}

stream_config outline_stream_config(std::string_view name, std::string_view json) {
  stream_config config;
  config.storage = storage_type::file;
  const json_extent found = find_whole_json_value(json);
  if (found.what == json_extent::kind::value && json[found.begin] == '{') {
    json_decoder all{json.substr(found.begin, found.end - found.begin), false};
    all.each_member([&](const std::string& member) {
      json_decoder one{all.take_raw(), false}; // an unknown word ends only this reader
      detail::decode_member(one, member, true, {}, config);
    });
  }
  config.name = name;
  return config;
}

void write_json(json_writer& w, const stream_config& config) {
  write_json<stream_config>(w, config);
}
std::string to_json(const stream_config& config) { return to_json<stream_config>(config); }
std::string to_json(const stream_config_request& request) {
  return to_json<stream_config_request>(request);
}

} // namespace troupe
