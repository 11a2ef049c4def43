// The bodies of requests that only a cluster serves. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

inline bool is_step_down(api_call call) {
  return call == api_call::stream_leader_stepdown || call == api_call::consumer_leader_stepdown;
}

/// 10036, and what it is that a cluster cannot do.
inline api_error not_built_error(std::string_view what) {
  api_error why = make_api_error(api_errc::cluster_unsupported_feature);
  why.description.append(": ").append(what);
  return why;
}

/// LEADER.STEPDOWN of a stream, a consumer or the meta group.
struct step_down_request {
  std::optional<stream_placement> placement;
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      step_down_request& out);

} // namespace troupe
