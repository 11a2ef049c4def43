#include "actors/gateway/gateway_filter.hpp"

#include "protocol/base64.hpp"
#include "protocol/peer/documents.hpp"

namespace troupe::gateway {

bool outbound_filter::takes_interest(peer_op& change) {
  if (change.kind == peer_op_kind::subscribe && !keeps_interest(change.subject, change.queue))
    return false;
  if (!optimistic_)
    return change.kind == peer_op_kind::subscribe || change.kind == peer_op_kind::unsubscribe;
  if (change.kind != peer_op_kind::info) return optimistic_->apply(change);
  if (change.weight == gateway_interest_begins) {
    optimistic_->begin_switch(change.account);
    return false;
  }
  change.kind = peer_op_kind::unsubscribe;
  change.subject = ">";
  return optimistic_->complete_switch(change.account);
}

links::interest_mode outbound_filter::mode_in(std::string_view account) const {
  if (!optimistic_) return {};
  return {.is_optimistic = optimistic_->is_optimistic(account),
          .refused_subjects = optimistic_->refused_subjects(account)};
}

/// nats-server ignores RS+ before these commands, whatever `gateway_iom` said.
std::string inbound_filter::lines_before(const peer_interest& interest) {
  if (interest.weight == 0 || announced_.contains(interest.account)) return {};
  announced_.emplace(interest.account);
  peer_info command;
  command.gateway = own_cluster_;
  command.gateway_payload = base64_encode(interest.account);
  std::string lines;
  for (const uint8_t step : {gateway_interest_begins, gateway_interest_complete}) {
    command.gateway_command = step;
    lines += "INFO " + encode_peer_info(command) + "\r\n";
  }
  return lines;
}

} // namespace troupe::gateway
