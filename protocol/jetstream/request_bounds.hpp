// The bounds that keep one call of the API short; docs/reference/limits.md states them.
// They hold for requests: a stored stream or consumer beyond them opens. A `size_factor` is the
// option `request_size_factor`, which multiplies them.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstddef>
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

/// A page of infos ends early once their configurations cost so much.
inline constexpr size_t max_page_cost = 2 * max_request_bytes;

/// Without the blanks around it, if it has up to 4 MiB. No factor applies: each server has to come
/// to the same result, see `requested_dead_letter`.
std::string_view trimmed_request(std::string_view body);
bool is_oversized_request(std::string_view body, size_t size_factor = 1);
api_error oversized_request_error(size_t size_factor);
/// Error 10052, which also names the option.
api_error beyond_bound_error(std::string_view why);
/// `what`: "subjects" or "filters".
api_error too_many_subjects_error(std::string_view what, size_t size_factor);
api_error too_many_comparisons_error(std::string_view what);

} // namespace troupe
