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

/// An operator's order that changes the servers of a stream or of the cluster.
inline bool changes_members(api_call call) {
  using enum api_call;
  return call == stream_peer_remove || call == stream_peer_evacuate || call == stream_cancel_move
         || call == consumer_peer_remove || call == consumer_peer_evacuate || call == server_remove
         || call == server_evacuate || call == account_stream_move
         || call == account_stream_cancel_move;
}

/// nats-server's error, with the reason behind its text.
inline api_error explained_error(api_errc code, std::string_view what) {
  api_error why = make_api_error(code);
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
