#include "actors/links/line_writer.hpp"

#include "actors/links/link_trace.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/peer/hop_marker.hpp"

namespace troupe::links {

std::string_view line_writer::queues_of(const delivery_target& to) {
  queues_.clear();
  for (const std::string_view name : to.queues)
    if (hops_in_marker(name) == 0) queues_.append(queues_.empty() ? 0 : 1, ' ').append(name);
  if (to.hops > 0 && to.server->link->role().is_troupe)
    queues_.append(queues_.empty() ? 0 : 1, ' ').append(hop_marker(to.hops));
  return queues_;
}

bool line_writer::write(const delivery_target& to, const routing::message& m,
                        std::string_view origin, std::string_view reply_prefix) {
  server_link& link = *to.server->link;
  const link_role& role = link.role();
  // Without its scope the request would have all rights.
  if (!role.headers && request_scope::of(m.headers())) return false;
  peer_message line;
  line.leaf_line = is_leaf_connection(role.kind);
  if (!origin.empty() && !line.leaf_line
      && (role.is_troupe || role.understands >= leaf_support::announced))
    line.origin = origin;
  if (role.account.empty()) line.account = account_;
  line.subject = m.subject;
  line.reply = m.reply;
  if (!reply_prefix.empty() || !m.stream_subject.empty()) {
    reply_.assign(reply_prefix).append(m.reply);
    if (!m.stream_subject.empty()) reply_.append("@").append(m.stream_subject);
    line.reply = reply_;
  }
  if (!to.queues.empty()) line.queues = queues_of(to);
  if (m.trace != nullptr) [[unlikely]]
    return send_traced(link, line, m);
  std::string_view payload = m.payload;
  if (role.headers) line.header_bytes = m.headers().size();
  else payload.remove_prefix(m.headers().size());
  line.total_bytes = payload.size();
  return link.send_message(line, payload, m.owner, m);
}

} // namespace troupe::links
