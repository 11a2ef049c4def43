// Decides whether Troupe has room for the streams of a run, one after the other. It assumes the
// best placement: each stream on the servers with the most room.
//
// Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/jetstream/stream_config.hpp"
#include "protocol/json/value.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

class space_plan_core {
public:
  /// `statusz`: the member `jetstream` of that page. A server without it counts as large enough.
  void add_server(json_value statusz);
  /// `info`: the answer to `$JS.API.INFO`. An account without it has no limits.
  void add_account(const std::string& name, const json_value& info);

  /// Takes the room for all replicas, or nothing.
  result<void> take(const std::string& account, const stream_config& stream, std::uint64_t bytes);
  bool account_has_room(const std::string& account, const stream_config& stream,
                        std::uint64_t bytes) const;

private:
  /// Bytes of all replicas. Floating point, since the figures of other servers may be any.
  struct space {
    double unused = 0, unreserved = 0;
  };
  using spaces = std::array<space, 2>; // on disk, in memory
  struct share {
    spaces room;
    double streams = 0;
  };
  using share_key = std::pair<std::string, std::int64_t>; // account, and replicas of a tier or 0

  void add_share(share_key key, json_value usage);
  share_key key_of(const std::string& account, const stream_config& stream) const;

  std::vector<spaces> servers_;
  std::map<share_key, share> shares_;
};

} // namespace troupe::jetstream
