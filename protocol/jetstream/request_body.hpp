// What is wrong with the body of a request, whether or not its stream or consumer exists:
// nats-server reports that first.
//
// Pure.
#pragma once

#include <optional>
#include <string_view>

#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_subject.hpp"

namespace troupe {

/// Knows the calls that a stream serves; has nothing to say of the others.
std::optional<api_error> check_request_body(const api_subject& subject, std::string_view body,
                                            unknown_fields rule, bool clustered = false);

} // namespace troupe
