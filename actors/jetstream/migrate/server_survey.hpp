// Finds all servers of the cluster, and the traffic at them that a pause could not hold.
//
// The command's thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/migrate/move_session.hpp"

namespace troupe::jetstream {

struct surveyed_origin {
  std::string id;
  foreign_server server;
};

struct server_survey {
  std::vector<surveyed_origin> origins; // the nats-servers with JetStream
  std::vector<std::string> members;     // the ids of this JetStream cluster's servers
  std::vector<std::string> risks;       // each names a server and the remedy
};

/// Asks each known server for its routes, and so also finds the servers to which this one has none.
/// Returns an error if a nats-server with a route to this one does not answer.
result<server_survey> survey_servers(const run_parts& run);

/// Returns whether `is_ready` turns true within the moment that a server needs for its catalog and
/// its routes after a start or a reload.
bool settles(const run_parts& run, const std::function<bool()>& is_ready);

/// Gives the servers that are just joining that moment to become members.
void await_members(const run_parts& run);

/// Requests a monitoring page, such as ".VARZ", and gives a missing route that moment.
result<std::string> ask_server(const run_parts& run, const std::string& id, const char* page,
                               const char* body);

template <class T>
result<T> ask_server(const run_parts& run, const std::string& id, const char* page,
                     const char* body, result<T> (*read)(std::string_view)) {
  const result<std::string> answer = ask_server(run, id, page, body);
  result<T> out = answer ? read(*answer) : answer.error();
  if (out) return out;
  return error{out.error().code, "server " + id + ": " + out.error().context};
}

} // namespace troupe::jetstream
