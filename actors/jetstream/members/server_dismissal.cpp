#include "actors/jetstream/members/server_dismissal.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {

void write_server_members(json_writer& w, const api_identity& server) {
  w.member("server", server.server_name);
  w.member("server_id", server.server_id);
  w.member("cluster", server.cluster);
}

void log_dismissal() {
  log::error("JetStream being DISABLED, our server was removed from the cluster. To join again, "
             "start it with an empty store_dir");
}

void server_dismissal::warn_of_draining() {
  constexpr std::chrono::seconds first_after{10}, again_after{60};
  const meta_catalog& catalog = meta_->catalog();
  const auto& all = catalog.domain().departures;
  if (std::ranges::count(all, node_role::draining, &node_departure::role) == 0)
    warn_at_ = context_.now() + first_after;
  if (context_.now() < warn_at_) return;
  warn_at_ = context_.now() + again_after;
  for (const node_departure& one : all)
    if (const auto left = catalog.load_of(one.node).streams;
        one.role == node_role::draining && left > 0)
      log::warn("JetStream: the removal of {} waits for {}. If no other server fits, "
                "SERVER.EVACUATE answers with the reason",
                go_quote(context_.tools.name_of(one.node)),
                observe::format_count(static_cast<std::uint64_t>(left), "stream"));
}

void server_dismissal::call_removed() {
  constexpr std::chrono::seconds patience{1};
  if (!meta_ || !meta_->member().may_serve()) return;
  warn_of_draining();
  const raft::group_member& member = meta_->member();
  const meta_catalog& catalog = meta_->catalog();
  for (const node_departure& one : catalog.domain().departures) {
    const raft::node_id node = one.node;
    if (!catalog.is_gone(node) || !context_.port.is_up(node)
        || member.members_at(member.committed()).contains(node))
      continue;
    calls_.call(node, dismissal_call{meta_->applied(), !catalog.awaits_return(node)},
                context_.now() + patience, [this, node](const call_reply& reply) {
                  if (meta_ && reply.outcome == call_outcome::done)
                    meta_->on_return(node, reply.has_empty_store);
                });
  }
}

call_reply server_dismissal::on_call(const dismissal_call& call) {
  call_reply out;
  // A call from before this node has joined again is void.
  if (!meta_ || meta_->member().sound_since() > call.as_of) {
    out.outcome = call_outcome::again;
    return out;
  }
  out.has_empty_store =
      meta_->index_at_start() == raft::log_index{} && meta_->member().is_in_doubt();
  if (out.has_empty_store || !call.is_final || !disable_) return out;
  const api_identity& server = front_.identity();
  front_.advise(server.system_account,
                {advisory_subject("SERVER.REMOVED"), "server_removed",
                 [server](json_writer& w) { write_server_members(w, server); }});
  context_.order<result<void>>(
      save_dismissal{}, alive_,
      [disable = std::exchange(disable_, nullptr)](const result<void>& how) {
        if (!how)
          log::error("JetStream cannot store that this server was removed; empty its store_dir "
                     "before it starts again: {}",
                     how.error().context);
        disable();
        log_dismissal();
      });
  return out;
}

} // namespace troupe::jetstream
