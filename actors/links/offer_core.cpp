#include "actors/links/offer_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/peer/gateway_reply.hpp"
#include "protocol/peer/offer_group.hpp"

namespace troupe::links {

offer_core::offer_core(interest_core& interest, std::string account, std::string_view server_id)
    : interest_(interest), account_(std::move(account)), server_hash_(gateway_hash(server_id)) {}

void offer_core::set_subjects(subject_set services, subject_set mapped, nanos now) {
  subjects_ = std::move(services);
  mapped_ = std::move(mapped);
  subjects_.insert(mapped_.begin(), mapped_.end());
  announce(now);
}

void offer_core::follow_peers(nanos now) {
  bool has_peers = false, has_hub = false;
  std::string_view lowest = server_hash_;
  for (const auto& server : interest_.members()) {
    has_hub = has_hub || server->kind == link_kind::hub;
    if (server->kind != link_kind::route) continue;
    has_peers = true;
    lowest = std::min<std::string_view>(lowest, server->reply_hash);
  }
  // Two accounts here may be bound to one account of the hub.
  std::string group;
  if (has_peers)
    group = std::string(offer_group_prefix) + gateway_hash(std::string(lowest) + account_);
  if (group == group_) return;
  std::erase_if(former_, [now](const former_group& one) { return one.until <= now; });
  if (has_hub && !group_.empty()) former_.push_back({group_, now + handover_time});
  const bool was_alone = group_.empty() || hands_over();
  deadline_ = has_hub && has_peers && was_alone ? now + handover_time : nanos::max();
  has_probed_ = false;
  group_ = std::move(group);
  witness_ = group_ + '.' + server_hash_;
  announce(now);
}

/// The handover ends behind a PONG of each hub, so no backlog of an uplink shortens it.
void offer_core::on_deadline(nanos now) {
  constexpr std::chrono::milliseconds look_again{100};
  if (now < deadline_) return;
  const bool probes = !std::exchange(has_probed_, true) && !subjects_.empty();
  deadline_ = nanos::max();
  for (const auto& server : interest_.members()) {
    if (server->kind != link_kind::hub || server->link == nullptr) continue;
    if (probes) server->link->probe();
    if (server->link->is_probing()) deadline_ = now + look_again;
  }
  if (!hands_over()) announce(now);
}

/// New claims come first, so the hub is never without one.
void offer_core::announce(nanos now) {
  for (const std::string& subject : subjects_) {
    interest_.set(to_leafs_, subject, {}, 1, now);
    interest_.set(to_hubs_, subject, group_, 1, now);
    if (hands_over()) interest_.set(to_hubs_, subject, witness_, 1, now);
    if (mapped_.contains(subject)) interest_.set(to_hubs_, subject, {}, 1, now);
  }
  const auto has_ended = [this](const wanted_filter& filter) {
    return !subjects_.contains(filter.subject());
  };
  interest_.erase_if(to_leafs_, has_ended);
  interest_.erase_if(to_hubs_, [&](const wanted_filter& filter) {
    if (has_ended(filter)) return true;
    if (hands_over() && (filter.queue().empty() || filter.queue() == witness_)) return false;
    if (filter.queue().empty() && mapped_.contains(filter.subject())) return false;
    return filter.queue() != group_;
  });
}

offer_scope offer_core::scope_of(std::span<const std::string_view> queues, nanos now) const {
  const auto is_own = [&](std::string_view group) {
    return group == group_ || std::ranges::any_of(former_, [&](const former_group& one) {
             return now < one.until && one.name == group;
           });
  };
  if (std::ranges::any_of(queues, is_own)) return offer_scope::cluster;
  const bool was_asked_alone =
      group_.empty()
      || (hands_over() && std::ranges::find(queues, std::string_view(witness_)) == queues.end());
  return was_asked_alone ? offer_scope::server : offer_scope::none;
}

} // namespace troupe::links
