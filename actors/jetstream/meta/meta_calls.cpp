#include "actors/jetstream/meta/meta_calls.hpp"

#include "protocol/codec/field_codec.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

namespace troupe::jetstream {

void fields(auto& /*io*/, barrier_call& /*x*/) {}
void fields(auto& io, change_call& x) {
  jetstream_limits& a = x.limits;
  io(x.what, x.account, x.stream, x.body, x.tier, x.cluster, x.favorite);
  io(a.max_memory, a.max_storage, a.max_streams, a.max_consumers, a.max_ack_pending,
     a.memory_max_stream_bytes, a.storage_max_stream_bytes, a.max_bytes_required);
  io(x.server.max_ack_pending, x.server.max_request_batch, x.server.duplicate_window);
  // The two share a place.
  if (x.what == api_call::stream_update) io.since(2, x.expected_version);
  else io.since(2, x.restore);
}
void fields(auto& io, offered_stream& x) {
  io(x.stream, x.stream.moves.group, x.last);
  io.since(3, x.stream.moves.has_cold);
}
void fields(auto& io, offer_call& x) { io(x.streams); }
void fields(auto& io, step_down_call& x) { io(x.body); }
void fields(auto& io, report_call& x) { io(x.account, x.streams, x.wants_usage, x.update); }
void fields(auto& io, stream_text& x) { io(x.name, x.info, x.offline, x.version); }
void fields(auto& io, usage_row& x) { io(x.replicas, x.memory, x.storage, x.consumers); }
void fields(auto& io, node_report& x) {
  io(x.streams, x.usage, x.api_total, x.api_errors, x.consumers_beyond);
}
void fields(auto& io, stream_version& x) { io(x.account, x.name, x.version); }
void fields(auto& io, held_stream& x) {
  io(x.account, x.name, x.version);
  io.since(2, x.config);
}
void fields(auto& io, ended_restores& x) { io(x.restores); }
void fields(auto& /*io*/, restores_call& /*x*/) {}
void fields(auto& io, partial_offer& x) { io(x.offer, x.offer.held); }
void fields(auto& io, peers_report& x) { io(x.streams); }
void fields(auto& io, stream_rescue& x) { io(x.stream, x.survivor); }
void fields(auto& io, rescue_call& x) { io(x.streams); }
void fields(auto& /*io*/, level_call& /*x*/) {}
void fields(auto& /*io*/, standings_call& /*x*/) {}
void fields(auto& io, group_standing& x) {
  io(x.group, x.standing.is_stranded, x.standing.is_whole, x.standing.last);
}
struct group_voters {
  std::uint64_t group = 0;
  std::vector<raft::node_id> voters;
};
struct stranded_groups {
  std::vector<group_voters> all;
};
void fields(auto& io, group_voters& x) { io(x.group, x.voters); }
void fields(auto& io, stranded_groups& x) { io(x.all); }
void fields(auto& io, seize_call& x) { io(x.survivors); }
void fields(auto& io, dismissal_call& x) { io(x.as_of, x.is_final); }
void fields(auto& io, call_reply& x) {
  io(x.outcome, x.index, x.response, x.streams, x.has_changed, x.report, x.standings,
     x.has_empty_store);
  io.since(2, x.restoring);
}
void fields(auto& io, call_message& x) { io(x.id, x.body); }

std::string encode_call(const call_message& message, level_number level) {
  return encode_fields(message, level);
}

std::optional<call_message> decode_call(std::string_view bytes) {
  auto message = decode_fields<call_message>(bytes);
  const change_call* change = message ? std::get_if<change_call>(&message->body) : nullptr;
  using enum api_call;
  if (change != nullptr && change->what != stream_create && change->what != stream_update
      && change->what != stream_delete && change->what != account_purge
      && change->what != stream_restore && !changes_members(change->what))
    return std::nullopt;
  return message;
}

call_reply standings_reply(std::vector<group_standing> all) {
  stranded_groups stranded;
  for (const auto& [group, one] : all)
    if (one.is_stranded && !one.settled_voters.empty())
      stranded.all.push_back({group, one.settled_voters});
  call_reply out;
  out.response = encode_fields(stranded);
  out.standings = std::move(all);
  return out;
}

std::map<std::uint64_t, stranded_board::standing> standings_in(const call_reply& reply) {
  std::map<std::uint64_t, stranded_board::standing> out;
  for (const group_standing& one : reply.standings)
    out[one.group] = one.standing;
  const auto stranded = decode_fields<stranded_groups>(reply.response);
  if (!stranded) return out;
  for (const group_voters& one : stranded->all) {
    const auto found = out.find(one.group);
    if (found != out.end()) found->second.settled_voters = one.voters;
  }
  return out;
}

} // namespace troupe::jetstream
