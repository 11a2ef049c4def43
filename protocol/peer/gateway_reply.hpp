// `_GR_.<cluster>.<server>.<inbox>`: a reply subject that names its way back over a gateway.
//
// Interest and requests take different connections between clusters, so a request can overtake the
// subscription to its inbox.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

inline constexpr std::string_view routed_reply_start = "_GR_.";
inline constexpr std::string_view routed_reply_filter = "_GR_.>";
/// For so long an inbox counts as new, and an answer to it takes the prefix.
inline constexpr std::chrono::seconds routed_reply_time{2};

struct routed_reply {
  std::string_view cluster, server; // hashes
  std::string_view inbox;
};

/// Six characters for a gateway's name or a server's id.
std::string gateway_hash(std::string_view name);

inline std::optional<routed_reply> read_routed_reply(std::string_view subject) {
  constexpr size_t cluster_at = 5, server_at = 12, inbox_at = 19, hash_bytes = 6;
  if (subject.size() <= inbox_at || !subject.starts_with(routed_reply_start)) return std::nullopt;
  return routed_reply{subject.substr(cluster_at, hash_bytes), subject.substr(server_at, hash_bytes),
                      subject.substr(inbox_at)};
}

} // namespace troupe
