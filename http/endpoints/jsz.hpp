// /jsz: JetStream with its accounts, streams and consumers. Pure.
#pragma once

#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/snapshots.hpp"
#include "protocol/monitor/page_options.hpp"
#include "protocol/result.hpp"

#include <string>

namespace troupe::http {

/// `all` is nullptr without JetStream. With `leader_only` it fails on such a server, and on one
/// that follows a meta leader.
result<std::string> render_jsz(jsz_options options, const observe::jetstream_snapshot* all,
                               const std::string& server_id, observe::wall_time now);
/// The answer to `$SYS.REQ.ACCOUNT.<account>.JSZ`.
std::string render_account_jsz(const jsz_options& options,
                               const observe::jetstream_account_snapshot& account);

} // namespace troupe::http
