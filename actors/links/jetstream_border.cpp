#include "actors/links/jetstream_border.hpp"

namespace troupe::links {

void announce_jetstream(peer_info& self, const config::server_options& options) {
  self.troupe_jetstream = options.jetstream ? "on" : "off";
  self.troupe_raft = can_replicate(options) ? 1 : 0;
  if (options.jetstream) self.domain = options.js.domain;
}

bool has_same_jetstream(const peer_info& a, const peer_info& b) {
  return a.troupe_jetstream == b.troupe_jetstream && a.troupe_raft == b.troupe_raft
         && a.domain == b.domain;
}

void update_jetstream(peer_info& known, const peer_info& news) {
  if (news.troupe_jetstream.empty()) return;
  known.troupe_jetstream = news.troupe_jetstream;
  known.troupe_raft = news.troupe_raft;
  known.domain = news.domain;
}

linked_server linked_server_of(const peer_info& info) {
  using enum linked_server::software;
  constexpr size_t longest_name = 256;
  linked_server out;
  out.name = (info.server_name.empty() ? info.server_id : info.server_name).substr(0, longest_name);
  out.domain = info.domain.substr(0, longest_name);
  out.runs = info.troupe_jetstream.empty() ? nats_server : troupe;
  out.jetstream = out.runs == troupe ? info.troupe_jetstream == "on" : info.jetstream;
  out.can_replicate = out.runs == troupe && out.jetstream && info.troupe_raft > 0;
  return out;
}

} // namespace troupe::links
