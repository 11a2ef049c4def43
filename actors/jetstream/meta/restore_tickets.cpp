#include "actors/jetstream/meta/restore_tickets.hpp"

#include <utility>

namespace troupe::jetstream {

std::shared_ptr<restore_ticket> restore_tickets::open(std::uint64_t id) {
  auto ticket = std::make_shared<restore_ticket>();
  open_[id].ticket = ticket;
  return ticket;
}

void restore_tickets::survey() {
  const auto ignore = [](const call_reply&) {};
  report_ended(ignore);
  const raft::node_id leader = router_.meta_leader();
  if (leader == raft::node_id{} || context_.port.level() < reserved_restores.since) return;
  const meta_catalog& catalog = router_.catalog();
  for (auto& [id, one] : open_) {
    if (!one.granted || context_.now() < one.renew_at) continue;
    const change_call& call = *one.granted;
    if (catalog.find_restore(call.account, call.stream) || catalog.find(call.account, call.stream))
      continue;
    one.renew_at = context_.now() + timeout;
    calls_.call(leader, call, one.renew_at, ignore);
  }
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
