#include "protocol/jetstream/request_bounds.hpp"

#include <string>

#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/json/syntax.hpp"

namespace troupe {
namespace {

constexpr const char* size_factor_advice =
    "; the server option jetstream.request_size_factor raises this limit";

} // namespace

size_t count_json_values(std::string_view text) {
  size_t values = 0, depth = 0;
  // Beyond that depth the text is invalid, and the parser stops too.
  for (size_t i = 0; i < text.size() && depth <= max_json_depth; ++i) {
    const char c = text[i];
    if (c == '"') i = end_of_json_string(text, i);
    // Each value but a container's first follows a comma. `null` may be a document of many.
    if (c == ',' || c == '{' || c == '[' || c == 'n') ++values;
    if (c == '{' || c == '[') ++depth;
    else if ((c == '}' || c == ']') && depth > 0) --depth;
  }
  return values;
}

size_t json_cost(std::string_view text) {
  return text.size() + count_json_values(text) * (max_request_bytes / max_request_values);
}

std::string_view trimmed_request(std::string_view body) {
  if (body.size() > 4 * max_request_bytes) return body;
  const auto is_padding = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  while (!body.empty() && is_padding(body.front()))
    body.remove_prefix(1);
  while (!body.empty() && is_padding(body.back()))
    body.remove_suffix(1);
  return body;
}

bool is_oversized_request(std::string_view body, size_t size_factor) {
  body = trimmed_request(body);
  const size_t values = max_request_values * size_factor;
  return body.size() > max_request_bytes * size_factor
         || (body.size() > values && count_json_values(body) > values);
}

api_error oversized_request_error(size_t size_factor) {
  return explained_error(api_errc::bad_request,
                         "a request may have " + std::to_string(max_request_bytes * size_factor)
                             + " bytes and " + std::to_string(max_request_values * size_factor)
                             + " JSON values" + size_factor_advice);
}

api_error beyond_bound_error(std::string_view why) {
  return make_api_error(api_errc::stream_invalid_config, std::string(why) + size_factor_advice);
}

api_error too_many_subjects_error(std::string_view what, size_t size_factor) {
  return beyond_bound_error("too many " + std::string(what) + ", maximum allowed is "
                            + std::to_string(max_listed_subjects * size_factor)
                            + ", and long ones count as several");
}

api_error too_many_comparisons_error(std::string_view what) {
  return beyond_bound_error("too many " + std::string(what)
                            + " with wildcards for the search for overlaps");
}

} // namespace troupe
