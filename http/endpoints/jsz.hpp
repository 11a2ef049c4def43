// /jsz: JetStream with its accounts, streams and consumers. Pure.
#pragma once

#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "http/query.hpp"

#include <cstdint>
#include <string>

namespace troupe::http {

struct jsz_options {
  std::string account; // empty: all
  bool accounts = false, streams = false, consumers = false, direct_consumers = false;
  bool config = false, leader_only = false, stream_leader_only = false, raft = false;
  int64_t offset = 0, limit = 0;
};

/// An error is the text of a 400.
result<jsz_options> parse_jsz(const query& params);

/// `all` is nullptr without JetStream. With `leader_only` it fails on such a server, and on one
/// that follows a meta leader.
result<std::string> render_jsz(jsz_options options, const observe::jetstream_snapshot* all,
                               const std::string& server_id, observe::wall_time now);
/// The answer to `$SYS.REQ.ACCOUNT.<account>.JSZ`.
std::string render_account_jsz(const jsz_options& options,
                               const observe::jetstream_account_snapshot& account);

} // namespace troupe::http
