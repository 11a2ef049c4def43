#include "actors/jetstream/meta/restore_tickets.hpp"

#include <string>
#include <string_view>
#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/client/api_response.hpp"

namespace troupe::jetstream {
namespace {

/// A lack of servers is none: the adoption adds the replicas once they are back.
std::optional<api_error> refusal_of_renewal(std::string_view response) {
  const api_response answer(response);
  return answer.is(api_errc::cluster_no_peers) ? std::nullopt : answer.refusal();
}

} // namespace

std::shared_ptr<restore_ticket> restore_tickets::open(std::uint64_t id) {
  auto ticket = std::make_shared<restore_ticket>();
  open_[id].ticket = ticket;
  return ticket;
}

void restore_tickets::survey() {
  report_ended([](const call_reply&) {});
  const raft::node_id leader = router_.meta_leader();
  if (leader == raft::node_id{}) return;
  const meta_catalog& catalog = router_.catalog();
  for (auto& [id, one] : open_) {
    if (!one.granted || context_.now() < one.renew_at) continue;
    const change_call& call = *one.granted;
    const assignment_ptr reserved = catalog.find_restore(call.account, call.stream);
    const std::shared_ptr<restore_ticket> ticket = one.ticket.lock();
    if (!ticket || catalog.find(call.account, call.stream)) continue;
    if (reserved && reserved->id == id) {
      ticket->set_refusal(std::nullopt); // the renewal's reply may be lost
      continue;
    }
    one.renew_at = context_.now() + timeout;
    calls_.call(
        leader, call, one.renew_at,
        [this, renewed = call.restore](const call_reply& reply) { on_renewal(renewed, reply); });
  }
}

void restore_tickets::on_renewal(std::uint64_t id, const call_reply& reply) {
  const auto at = open_.find(id);
  if (at == open_.end() || reply.outcome != call_outcome::done) return;
  const std::shared_ptr<restore_ticket> ticket = at->second.ticket.lock();
  const std::optional<change_call>& call = at->second.granted;
  const std::optional<api_error> why = refusal_of_renewal(reply.response);
  if (!ticket || !call || why == ticket->refusal()) return;
  ticket->set_refusal(why);
  if (why)
    log::warn("The restore of stream '{} > {}' has lost its reservation: {}", call->account,
              call->stream, go_quote(why->description));
}

void restore_tickets::report_ended(const call_port::on_reply& then) {
  std::erase_if(open_, [](const auto& one) {
    const std::shared_ptr<restore_ticket> ticket = one.second.ticket.lock();
    return !ticket || ticket->is_closed;
  });
  const raft::node_id leader = router_.meta_leader();
  if (leader == raft::node_id{}) return then({});
  ended_restores ended;
  for (const auto& [account, in] : router_.catalog().restores())
    for (const auto& [name, stream] : in.streams)
      if (stream->peers.front() == context_.port.self() && !open_.contains(stream->id))
        ended.restores.push_back({stream->id, account, name});
  if (ended.restores.empty()) return then({});
  calls_.call(leader, std::move(ended), context_.now() + timeout, then);
}

} // namespace troupe::jetstream
