// The servers behind leaf connections that run JetStream in this server's domain and do not
// replicate with it. The link census covers the servers behind routes and gateways.
//
// Pure: messages of the system account and times come in.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/session/link_census.hpp"
#include "actors/system/remote_sessions.hpp"
#include "config/options.hpp"

namespace troupe {

class leaf_jetstreams {
public:
  struct local_view {
    const config::server_options& options;
    const link_census& census;
    std::string_view cluster;
    bool sender_is_member = false; // of this server's meta group
  };

  /// Returns whether the sender counts as a second JetStream.
  bool heard(const remote_word& word, const local_view& here, std::chrono::nanoseconds now);
  void forget(std::string_view server_id);
  /// Those that this server shows as a problem.
  std::vector<std::string> names() const;

private:
  struct server {
    std::string id;
    std::chrono::nanoseconds since{};
    bool is_problem = false;
  };

  std::map<std::string, server> servers_; // by name, because a restart changes the id
};

} // namespace troupe
