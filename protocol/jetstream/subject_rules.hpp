// Which subjects a stream may have, alone and beside other streams. Private to this folder; pure.
#pragma once

#include <optional>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// Fills in the subjects of a stream that names none. `existing` may be null; its subjects
/// are not compared again.
std::optional<api_error> check_stream_subjects(stream_config& config, const stream_config* existing,
                                               size_t size_factor);
std::optional<api_error> check_subject_transform(const stream_config& config);
/// Error `code` if the transform has a destination that cannot be made of its source.
std::optional<api_error> check_mapping(const transform_config& transform, api_errc code);

} // namespace troupe
