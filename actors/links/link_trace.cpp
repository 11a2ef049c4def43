#include "actors/links/link_trace.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::links {
namespace {

/// With the numbers that nats-server has for the kinds of connections.
routing::trace_peer trace_peer_of(const link_role& role) {
  return {role.id, role.name,
          role.kind == link_kind::route   ? 1
          : is_leaf_connection(role.kind) ? 4
                                          : 2};
}

} // namespace

bool send_traced(server_link& link, peer_message line, const routing::message& m) {
  const routing::trace_peer peer = trace_peer_of(link.role());
  const std::string hop = m.trace->next_hop();
  const bool is_told = link.role().traces;
  // One that is only to be traced would be delivered there.
  if (!is_told && m.trace->only()) {
    m.trace->forwarded(peer, hop, routing::trace_text::only_unsupported);
    return false;
  }
  std::string payload =
      link.role().headers ? set_header(m.headers(), routing::trace_hop_header, hop) : "";
  line.header_bytes = payload.size();
  line.total_bytes = payload.append(m.payload.substr(m.headers().size())).size();
  const bool is_sent = link.send_message(line, payload, nullptr, m);
  const std::string_view failure = !is_sent  ? routing::trace_text::closed
                                   : is_told ? std::string_view()
                                             : routing::trace_text::unsupported;
  m.trace->forwarded(peer, hop, failure);
  return is_sent;
}

routed_trace begin_routed_trace(const peer_op& message, server_link& from,
                                const routing::account_ptr& account) {
  const auto header_bytes = static_cast<size_t>(message.header_bytes);
  const std::string_view block = message.payload.substr(0, header_bytes);
  routing::trace_request asked = routing::read_trace_request(block);
  if (!asked.wanted) return {};
  if (!asked.origin.empty()) return {.trace = nullptr, .is_dropped = asked.only};
  // The publisher's server has judged the rate.
  if (asked.external) asked.destination = account->rules()->trace_dest;
  const std::string& to = asked.destination;
  if (to.empty()) return {};
  if (!is_valid_publish_subject(to)) {
    log::error("Destination {} is not valid, won't be able to trace events", go_quote(to));
    return {.trace = nullptr, .is_dropped = asked.only};
  }
  if (routing::is_reserved_destination(to, account->is_system())
      || (from.is_restricted() && !from.may_trace_to(to))) {
    log::error("Publish Violation - Subject {}", go_quote(to));
    return {.trace = nullptr, .is_dropped = true};
  }
  routing::message_trace::origin origin;
  origin.kind = trace_peer_of(from.role()).kind;
  origin.id = from.role().id;
  origin.name = from.role().name;
  origin.account = account->name();
  origin.in = account;
  origin.subject = message.subject;
  origin.hop = find_header(block, routing::trace_hop_header).value_or(std::string_view());
  origin.message_bytes = message.payload.size();
  return {std::make_shared<routing::message_trace>(std::move(origin), std::move(asked))};
}

} // namespace troupe::links
