#include "actors/cluster/peer_shard.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/cluster/route_trace.hpp"
#include "actors/observe/logger.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/routing/untaken_watch.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/peer/hop_marker.hpp"

namespace troupe::cluster {

peer_shard::peer_shard(caf::actor_config& cfg, routing::account_ptr account, reactor_index place,
                       route_permissions_ptr rules, routing::remote_latency* latency)
    : pinned(cfg), account_(std::move(account)), shards_(account_->shard_handles()), place_(place),
      rules_(std::move(rules)), latency_(latency), silent_shards_(shards_.size()),
      core_(place, routing::shard_options{.cache = true, .has_peers = false}),
      outgoing_(shards_.size()), targets_(shards_.size()) {}

peer_shard::behavior_type peer_shard::make_behavior() {
  return {
      [](const routing::shard_peers_ptr&) {},
      [this](const routing::interest_batch_ptr& batch) { take_interest(*batch); },
      [this](const routing::interest_wanted&) {
        // A shard could not take over what the peer said: a new route says all of it again.
        if (link_ != nullptr) link_->end(closed_reason::route_removed, {});
      },
      [this](const routing::delivery_batch_ptr& batch) { take_batch(*batch); },
  };
}

void peer_shard::on_exit() { close(); }

void peer_shard::open() {
  for (const routing::shard_handle& shard : shards_)
    caf::anon_send(shard, routing::interest_wanted{place_});
}

void peer_shard::attach(peer_link& link, bool dedicated, std::function<void()> on_synced) {
  link_ = &link;
  dedicated_ = dedicated;
  for (auto it = totals_.begin(); it != totals_.end();) {
    auto& [key, total] = *it++; // `settle` may erase it
    total.told = 0;
    settle(key);
  }
  if (silent_shards_ == 0) on_synced();
  else on_synced_ = std::move(on_synced);
}

void peer_shard::detach(const peer_link& link) {
  if (reading_ == &link) reading_ = nullptr;
  if (told_by_ == &link) forget_peer();
  if (link_ != &link) return;
  link_ = nullptr;
  on_synced_ = nullptr;
}

void peer_shard::forget_peer() {
  told_by_ = nullptr;
  said_.clear();
  heard_.clear();
  auto nothing = std::make_shared<routing::interest_batch>();
  nothing->from = place_;
  nothing->whole = true;
  for (const routing::shard_handle& shard : shards_)
    caf::anon_send(shard, routing::interest_batch_ptr(nothing));
}

void peer_shard::close() {
  if (!std::exchange(is_open_, false)) return;
  link_ = reading_ = nullptr;
  on_synced_ = nullptr;
  forget_peer();
  shards_.clear();
  account_ = nullptr;
}

// -- from this server to the peer -----------------------------------------------------------------

void peer_shard::take_interest(const routing::interest_batch& batch) {
  if (!is_open_) return;
  std::vector<std::string> before;
  if (batch.whole) {
    core_.forget(batch.from);
    for (auto& [key, total] : totals_)
      if (std::exchange(total.by_reactor[batch.from], 0) != 0) before.push_back(key);
  }
  for (const routing::interest_change& change : batch.changes) {
    core_.apply(batch.from, change);
    const std::string key = routing::interest_watch::key_of(change.subject, change.queue);
    total& t = totals_[key];
    t.by_reactor.resize(outgoing_.size());
    t.by_reactor[batch.from] = change.weight;
    settle(key);
  }
  for (const std::string& key : before)
    settle(key);
  if (batch.whole && silent_shards_ > 0 && --silent_shards_ == 0 && on_synced_)
    std::exchange(on_synced_, nullptr)();
}

/// Tells the peer if the sum over all reactors is another one.
void peer_shard::settle(const std::string& key) {
  const auto it = totals_.find(key);
  if (it == totals_.end()) return;
  const size_t blank = key.find(' ');
  uint32_t sum = 0;
  for (const uint32_t weight : it->second.by_reactor)
    sum += weight;
  if (blank == key.npos) sum = std::min(sum, 1U);
  const bool passes = !rules_ || rules_->imports(std::string_view(key).substr(0, blank));
  const uint32_t heard = passes ? sum : 0;
  if (link_ != nullptr && std::exchange(it->second.told, heard) != heard) tell(key, heard);
  if (sum == 0) totals_.erase(it);
}

void peer_shard::tell(std::string_view key, uint32_t weight) {
  const size_t blank = key.find(' ');
  peer_interest interest;
  interest.account = account_on_line();
  interest.subject = key.substr(0, blank);
  if (blank != key.npos) interest.queue = key.substr(blank + 1);
  interest.weight = static_cast<int32_t>(weight);
  std::string line;
  if (weight != 0) append_subscribe(line, interest, link_->core().understands());
  else append_unsubscribe(line, interest, link_->core().understands());
  link_->send(line);
}

void peer_shard::repeat() {
  if (link_ == nullptr) return;
  for (const auto& [key, total] : totals_)
    if (total.told != 0) tell(key, total.told);
}

void peer_shard::apply(route_permissions_ptr rules) {
  const bool had_rules = std::exchange(rules_, std::move(rules)) != nullptr;
  if (!is_open_) return;
  for (const auto& [key, total] : totals_)
    settle(key); // erases nothing: somebody wants each of them
  if (!rules_) return heard_.clear();
  // What the peer has said until now was not noted: on a new route it says all of it again.
  if (!had_rules && link_ != nullptr) return link_->end(closed_reason::route_removed, {});
  std::erase_if(heard_, [this](const std::string& key) {
    const size_t blank = std::min(key.find(' '), key.size());
    if (rules_->exports(std::string_view(key).substr(0, blank))) return false;
    said_.push_back({key.substr(0, blank), key.substr(std::min(blank + 1, key.size())), 0});
    return true;
  });
  publish_later();
}

void peer_shard::take_batch(const routing::delivery_batch& batch) {
  batch.for_each([this](const routing::message& m, const routing::remote_delivery& how) {
    const bool passes = !rules_ || rules_->exports(m.subject);
    if (link_ != nullptr && passes) {
      names_.clear();
      for (const std::string_view name : how.queues)
        if (hops_in_marker(name) == 0) names_.append(names_.empty() ? 0 : 1, ' ').append(name);
      if (how.hops > 0 && link_->core().is_troupe())
        names_.append(names_.empty() ? 0 : 1, ' ').append(hop_marker(how.hops));
      if (m.trace != nullptr) [[unlikely]]
        send_traced(m);
      else send(m);
      if (routing::remote_latency::is_tracked(m.subject) && latency_ != nullptr) [[unlikely]]
        latency_->on_routed_reply(*account_, m);
    }
    // Nobody can tell whether somebody took it there: as in nats-server it counts as taken.
    if (m.watch != nullptr) {
      if (passes) m.watch->took();
      m.watch->leave();
    }
    if (m.trace != nullptr && account_) account_->shard(home().index()).end_trace(*m.trace);
  });
}

/// To the groups in `names_`.
bool peer_shard::send(const routing::message& m) {
  std::string_view reply = m.reply;
  if (!m.stream_subject.empty())
    reply = reply_.assign(m.reply).append("@").append(m.stream_subject);
  return link_->send_message({.origin = {},
                              .account = account_on_line(),
                              .subject = m.subject,
                              .reply = reply,
                              .queues = names_,
                              .header_bytes = m.headers().size(),
                              .total_bytes = m.payload.size()},
                             m.payload, m.producer);
}

/// With a number by which the peer's event is told from others.
void peer_shard::send_traced(const routing::message& m) {
  const routing::trace_peer peer = link_->trace_peer();
  const std::string hop = m.trace->next_hop();
  const bool is_told = link_->core().traces();
  // One that is only to be traced would be delivered there.
  if (!is_told && m.trace->only())
    return m.trace->forwarded(peer, hop, routing::trace_text::only_unsupported);
  std::string payload = set_header(m.headers(), routing::trace_hop_header, hop);
  routing::message numbered = m;
  numbered.header_bytes = static_cast<int32_t>(payload.size());
  numbered.payload = payload.append(m.payload.substr(m.headers().size()));
  const std::string_view failure = !send(numbered) ? routing::trace_text::closed
                                   : is_told       ? std::string_view()
                                                   : routing::trace_text::unsupported;
  m.trace->forwarded(peer, hop, failure);
}

// -- from the peer to this server -----------------------------------------------------------------

void peer_shard::change_interest(peer_link& by, const peer_op& change) {
  if (rules_ && change.kind == peer_op_kind::subscribe && !rules_->exports(change.subject))
    return log::debug("Can not export {}, ignoring remote subscription request",
                      go_quote(change.subject));
  told_by_ = &by;
  const uint32_t weight = change.kind != peer_op_kind::subscribe ? 0
                          : change.queue.empty()                 ? 1
                                                 : static_cast<uint32_t>(change.weight);
  if (rules_) {
    std::string key = routing::interest_watch::key_of(change.subject, change.queue);
    if (weight != 0) heard_.insert(std::move(key));
    else heard_.erase(key);
  }
  said_.push_back({std::string(change.subject), std::string(change.queue), weight});
  publish_later();
}

/// Notes which reactor's member gets it; false: the group has none any more.
bool peer_shard::pick(const routing::queue_match& group) {
  if (group.total_weight == 0) return false;
  uint64_t at = reading_->random(group.total_weight);
  for (const routing::remote_weight& there : group.remote) {
    if (at < there.weight) {
      targets_[there.reactor].queues.push_back(group.name);
      return true;
    }
    at -= there.weight;
  }
  return false;
}

/// Returns how often the message was passed on before.
uint8_t peer_shard::pick_members(const peer_op& op, const routing::match_result& found) {
  uint8_t hops = 0;
  for (const std::string_view name : op.queues) {
    if (hops_in_marker(name) != 0 && reading_->core().is_troupe()) {
      hops = hops_in_marker(name);
      continue;
    }
    const auto group = std::ranges::find(found.queues, name, &routing::queue_match::name);
    // The last member here has left: the shard of this reactor knows those at other servers.
    if (group == found.queues.end() || !pick(*group))
      targets_[home().index()].queues.push_back(name);
  }
  return hops;
}

void peer_shard::deliver(peer_link& by, const peer_op& op) {
  if (op.header_bytes > 0
      && routing::may_ask_for_trace(op.payload.substr(0, static_cast<size_t>(op.header_bytes))))
      [[unlikely]]
    return deliver_traced(by, op);
  deliver(by, op, nullptr);
}

void peer_shard::deliver_traced(peer_link& by, const peer_op& op) {
  if (!is_open_) return;
  const routed_trace asked = begin_routed_trace(op, by.trace_peer(), account_, rules_.get());
  if (asked.is_dropped) return;
  deliver(by, op, asked.trace.get());
  if (asked.trace) account_->shard(home().index()).end_trace(*asked.trace);
}

void peer_shard::deliver(peer_link& by, const peer_op& op, routing::message_trace* trace) {
  reading_ = &by;
  const routing::match_result& found = core_.match(op.subject);
  const uint8_t hops = pick_members(op, found);
  if (routing::remote_latency::is_tracked(op.reply) && latency_ != nullptr && is_open_) [[unlikely]]
    latency_->on_routed_request(*account_, op.reply);
  routing::message m;
  m.subject = op.subject;
  m.reply = op.reply;
  if (m.reply.starts_with('$')) m.stream_subject = take_stream_subject(m.reply);
  m.payload = op.payload;
  m.header_bytes = op.header_bytes > 0 ? op.header_bytes : -1;
  m.owner = by.reading_from();
  m.producer = {home().index(), by.producer_of(op.subject)};
  m.trace = trace;
  for (size_t r = 0; r < targets_.size(); ++r) {
    routing::remote_delivery& how = targets_[r];
    how.hops = hops;
    how.plain = hops == 0 && ((found.remote_plain >> r) & 1) != 0;
    if (how.plain || !how.queues.empty()) batch_for(static_cast<reactor_index>(r)).append(m, how);
    how.queues.clear();
  }
}

routing::delivery_batch& peer_shard::batch_for(reactor_index target) {
  if (!outgoing_[target]) {
    outgoing_[target] = std::make_shared<routing::delivery_batch>(home().index(), home().buffers());
    publish_later();
  }
  return *outgoing_[target];
}

void peer_shard::publish_later() {
  if (queued) return;
  until_published_ = caf::strong_actor_ptr(ctrl());
  home().publish_later(*this);
}

void peer_shard::at_turn_end() {
  const caf::strong_actor_ptr until_done = std::exchange(until_published_, nullptr);
  if (!is_open_) return;
  if (!said_.empty()) {
    auto batch = std::make_shared<routing::interest_batch>();
    batch->from = place_;
    batch->changes = std::exchange(said_, {});
    for (const routing::shard_handle& shard : shards_)
      caf::anon_send(shard, routing::interest_batch_ptr(batch));
  }
  for (size_t r = 0; r < outgoing_.size(); ++r)
    if (outgoing_[r]) send_batch(static_cast<reactor_index>(r));
}

void peer_shard::send_batch(reactor_index target) {
  routing::delivery_batch_ptr batch = std::exchange(outgoing_[target], nullptr);
  auto& in_flight = home().pool().in_flight(home().index(), target);
  const int64_t load = in_flight.fetch_add(batch->bytes()) + batch->bytes();
  caf::anon_send(shards_[target], std::move(batch));
  if (load > link_high_bytes && reading_ != nullptr) reading_->pause_for(target);
}

} // namespace troupe::cluster
