// The bounds that keep one call of the API short; docs/jetstream-accounts.md states them. They hold
// for requests: a stored stream or consumer beyond them opens.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/api_request.hpp"

namespace troupe {

inline constexpr size_t max_request_bytes = 1 << 20, max_request_values = 16'384;
/// By `subject_weight`: of a stream, of a consumer, and of one direct get.
inline constexpr size_t max_listed_subjects = 4096;
/// Of one search for overlaps.
inline constexpr size_t max_subject_comparisons = 100'000;
constexpr size_t comparisons_for(size_t subjects) {
  return std::max(max_subject_comparisons, 40 * subjects);
}

/// Counts the values of JSON texts, or about as many of other bytes.
size_t count_json_values(std::string_view text);
/// The work to read or to write it, as bytes of one long string.
size_t json_cost(std::string_view text);

/// Ends a page of infos early once their configurations cost 2 MiB.
/// `config_of(name)` returns a pointer, which may be null.
template <class F>
std::span<const std::string> fit_page(std::span<const std::string> names, api_page& page,
                                      F config_of) {
  size_t count = 0;
  for (size_t cost = 0; count < names.size() && cost < 2 * max_request_bytes; ++count)
    if (const auto* config = config_of(names[count])) cost += json_cost(to_json(*config));
  if (count < names.size()) page.limit = static_cast<int64_t>(count);
  return names.first(count);
}

bool is_oversized_request(std::string_view body);
api_error oversized_request_error();
/// `what`: "subjects" or "filters".
api_error too_many_subjects_error(std::string_view what);
api_error too_many_comparisons_error(std::string_view what);

} // namespace troupe
