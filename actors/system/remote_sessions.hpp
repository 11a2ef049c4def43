// The other servers of the cluster, as the system account tells of them: which there are, and how
// many connections each account has there.
//
// Pure: parsed messages and times come in. Servers that leave say so; others are forgotten when
// they have been silent for long.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// What a server says of itself, and of one account if there is one in it.
struct remote_word {
  std::string server_id;
  std::string account;
  int64_t connections = 0, leafnodes = 0;
  std::string server_name{};
  bool jetstream = false;
  std::string domain{}, cluster{};
};
/// The JSON of STATSZ and of an account's connections; nothing: it names no server.
std::optional<remote_word> read_remote_word(std::string_view json);

class remote_sessions {
public:
  using nanos = std::chrono::nanoseconds;

  /// True: the server was not known.
  bool heard(std::string_view server_id, nanos now);
  bool knows(std::string_view server_id) const { return servers_.contains(server_id); }
  void set(const remote_word& word);
  /// The accounts that had connections there.
  std::vector<std::string> forget(std::string_view server_id);
  /// Those that have been silent for too long.
  std::vector<std::string> silent(nanos now) const;

  /// Over all other servers, without leaf nodes.
  int64_t connections(std::string_view account) const { return total(account).connections; }
  int64_t leafnodes(std::string_view account) const { return total(account).leafnodes; }
  /// How many other servers the account has connections to, or leaf nodes.
  size_t servers_of(std::string_view account) const;
  size_t servers() const { return servers_.size(); }

private:
  struct sessions {
    int64_t connections = 0, leafnodes = 0;
  };
  struct server {
    nanos heard{};
    std::map<std::string, sessions, std::less<>> accounts; // those with any
  };

  sessions total(std::string_view account) const;

  std::map<std::string, server, std::less<>> servers_;
};

} // namespace troupe
