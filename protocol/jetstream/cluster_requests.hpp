// The bodies of requests that only a cluster serves. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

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

/// PEER.REMOVE and PEER.EVACUATE.
struct peer_request {
  std::string peer; // a server's name or its peer id
};

/// SERVER.REMOVE and SERVER.EVACUATE.
struct server_request {
  std::string peer, peer_id; // the id wins over the name
};

/// ACCOUNT.STREAM.MOVE.
struct move_request {
  std::string server, cluster, domain; // the server to leave
  std::vector<std::string> tags;       // for this move only
};

/// META.RESCUE.
struct rescue_request {
  int64_t quorum_needed = 0;
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      peer_request& out);
std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      server_request& out);
std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      move_request& out);
std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      rescue_request& out);

} // namespace troupe
