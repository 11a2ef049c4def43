#include "actors/links/interest_core.hpp"

#include <algorithm>

#include "actors/links/audience.hpp"
#include "protocol/peer/gateway_reply.hpp"
#include "protocol/peer/handover_group.hpp"
#include "protocol/rollback.hpp"

namespace troupe::links {
namespace {

constexpr source_kinds counted_sources =
    kinds(source_kind::peer, source_kind::peer_leaf, source_kind::leaf, source_kind::hub);

source_kind source_of(link_kind link, bool is_of_leaf) {
  if (link == link_kind::route) return is_of_leaf ? source_kind::peer_leaf : source_kind::peer;
  if (link == link_kind::leaf) return source_kind::leaf;
  return link == link_kind::hub ? source_kind::hub : source_kind::gateway;
}

bool may_hear(const member& listener, const wanted_filter& filter) {
  return !listener.link->is_restricted()
         || listener.link->may_announce(filter.subject(), filter.queue());
}

routing::interest_change change_of(const wanted_filter& filter, uint32_t weight) {
  return {std::string(filter.subject()), std::string(filter.queue()), weight};
}

} // namespace

std::vector<std::shared_ptr<const routing::interest_batch>>
shard_news::take_batches(reactor_index near_place, bool whole) {
  std::vector<std::shared_ptr<const routing::interest_batch>> batches;
  reactor_index place = near_place;
  for (std::vector<routing::interest_change>* changes : {&near, &distant}) {
    if (whole || !changes->empty())
      batches.push_back(std::make_shared<const routing::interest_batch>(
          routing::interest_batch{place, std::move(*changes), whole}));
    ++place;
  }
  return batches;
}

interest_core::interest_core(std::string account, uint64_t seed)
    : account_(std::move(account)), seed_(seed),
      index_(0, routing::shard_options{.cache = true, .has_peers = false, .hash_seed = seed}) {}

// -- members --------------------------------------------------------------------------------------

member& interest_core::join(const link_role& role) {
  auto who = std::make_unique<member>();
  who->kind = role.kind;
  who->joined = ++changes_;
  if (is_leaf_connection(role.kind)) {
    // A leaf node that is back must not hear its own old interest: it would see a loop.
    for (const auto& source : retired_)
      if ((kinds(source->kind) & leaf_connections) != 0)
        erase_if(*source, [](const wanted_filter&) { return true; });
    who->origin = origin_named(role.cluster);
  } else {
    who->reply_hash = gateway_hash(role.kind == link_kind::route ? role.server_id : role.cluster);
  }
  return *members_.emplace_back(std::move(who));
}

void interest_core::attach(member& who, server_link* link) {
  ++changes_;
  who.link = link;
  if (link == nullptr || who.kind == link_kind::outbound_gateway) return;
  for_each_filter([&](const wanted_filter& filter) {
    if (may_hear(who, filter)) tell(who, filter, true);
  });
}

void interest_core::retire(member& who) {
  ++changes_;
  for (auto& [origin, source] : std::exchange(who.sources, {})) {
    source->owner = nullptr;
    retired_.push_back(std::move(source));
  }
  who.told_by = nullptr;
}

void interest_core::leave(member& who) {
  retire(who);
  std::erase_if(members_, [address = &who](const auto& one) { return one.get() == address; });
}

bool interest_core::sweep(size_t at_most) {
  for (; !retired_.empty() && at_most > 0; --at_most) {
    interest_source& source = *retired_.back();
    if (source.filters.empty()) retired_.pop_back();
    else set_claim(source, source.filters.back(), 0);
  }
  return retired_.empty();
}

nanos interest_core::end_trials(nanos now) {
  nanos next = nanos::max();
  for (const auto& who : members_) {
    if (!who->trial_ends) continue;
    if (now < *who->trial_ends) {
      next = std::min(next, *who->trial_ends);
      continue;
    }
    std::vector<const wanted_filter*> withheld;
    for_each_filter([&](const wanted_filter& filter) {
      if (filter.text.starts_with(loop_detection_prefix)
          && filter_totals(filter).heard_by(*who).sum == 0)
        withheld.push_back(&filter);
    });
    who->trial_ends.reset();
    for (const wanted_filter* const filter : withheld)
      tell(*who, *filter, true);
  }
  return next;
}

std::shared_ptr<leaf_origin> interest_core::origin_named(std::string_view name) {
  if (name.empty()) return std::make_shared<leaf_origin>();
  std::weak_ptr<leaf_origin>& known = origins_[std::string(name)];
  if (auto origin = known.lock()) return origin;
  std::shared_ptr<leaf_origin> origin(new leaf_origin{std::string(name)},
                                      [this](leaf_origin* gone) {
                                        origins_.erase(gone->name);
                                        delete gone;
                                      });
  known = origin;
  return origin;
}

const leaf_origin* interest_core::find_origin(std::string_view name) const {
  const auto it = origins_.find(name);
  return it == origins_.end() ? nullptr : it->second.lock().get();
}

// -- claims ---------------------------------------------------------------------------------------

/// A loop detection subject that was known here by another way before this connection came. Passed
/// on, it would reach its owner by an old connection, and the owner would close that one. The two
/// ends of the new connection find the ring by their own subjects.
bool interest_core::comes_around(const member& from, std::string_view subject) const {
  if (!from.origin || !subject.starts_with(loop_detection_prefix)) return false;
  const uint32_t id = find_filter(subject, {}, hash_of(subject, {}));
  return id != 0 && filters_[id].born < from.joined
         && std::ranges::any_of(
             filters_[id].claims,
             [&](const claim& c) { return c.by->owner != nullptr && c.by->origin != from.origin; });
}

void interest_core::change(member& who, const server_link& by, const peer_op& op, nanos now) {
  const bool begins = op.kind == peer_op_kind::subscribe;
  if (who.kind == link_kind::inbound_gateway || (begins && comes_around(who, op.subject))) return;
  who.told_by = &by;
  const bool is_of_leaf = op.leaf && who.kind == link_kind::route;
  const std::string_view name = !is_of_leaf ? "" : op.origin.empty() ? no_leaf_origin : op.origin;
  auto it = who.sources.find(name);
  if (it == who.sources.end()) {
    auto source = std::make_unique<interest_source>();
    source->kind = source_of(who.kind, is_of_leaf);
    source->owner = &who;
    source->origin = is_of_leaf ? origin_named(op.origin) : who.origin;
    it = who.sources.emplace(name, std::move(source)).first;
  }
  set(*it->second, op.subject, op.queue, begins ? static_cast<uint32_t>(std::max(op.weight, 1)) : 0,
      now);
  // An old peer has one total for a filter, whichever origin its lines name.
  if (who.kind == link_kind::route && by.role().understands == leaf_support::announced)
    for (const auto& [other, source] : who.sources)
      if (other != name) set(*source, op.subject, op.queue, 0, now);
  if (is_of_leaf && it->second->filters.empty()) who.sources.erase(it);
}

uint32_t interest_core::hash_of(std::string_view subject, std::string_view queue) const {
  const uint64_t hash = routing::hash_text(subject, seed_);
  return static_cast<uint32_t>((queue.empty() ? hash : routing::hash_text(queue, hash)) >> 32);
}

uint32_t interest_core::find_filter(std::string_view subject, std::string_view queue,
                                    uint32_t hash) const {
  return by_text_.find(hash, [&](uint32_t candidate) {
    return filters_[candidate].subject() == subject && filters_[candidate].queue() == queue;
  });
}

/// 0: it is no valid filter.
uint32_t interest_core::add_filter(std::string_view subject, std::string_view queue,
                                   uint32_t hash) {
  const uint32_t id = filters_.create();
  rollback unmake([&] { filters_.destroy(id); });
  wanted_filter& filter = filters_[id];
  filter.text.assign(subject).append(queue);
  filter.subject_bytes = subject.size();
  filter.born = changes_;
  filter.indexed =
      index_.subscribe(nullptr, subject, queue, {reinterpret_cast<const char*>(&id), sizeof id});
  if (filter.indexed == nullptr) return 0;
  rollback unindex([&] { index_.unsubscribe(filter.indexed); });
  by_text_.insert(hash, id);
  unindex.keep();
  unmake.keep();
  return id;
}

void interest_core::set(interest_source& by, std::string_view subject, std::string_view queue,
                        uint32_t weight, nanos now) {
  const uint32_t hash = hash_of(subject, queue);
  uint32_t id = find_filter(subject, queue, hash);
  if (id == 0 && weight != 0) id = add_filter(subject, queue, hash);
  if (id == 0) return;
  constexpr source_kinds foreign =
      kinds(source_kind::gateway, source_kind::gateway_reply, source_kind::offer,
            source_kind::offer_to_leafs, source_kind::offer_to_hubs, source_kind::far_standby);
  if (weight != 0 && (kinds(by.kind) & foreign) == 0) filters_[id].claimed_at = last_claim_ = now;
  set_claim(by, id, weight);
}

void interest_core::set_claim(interest_source& by, uint32_t id, uint32_t weight) {
  ++changes_;
  wanted_filter& filter = filters_[id];
  auto own = std::ranges::find(filter.claims, &by, &claim::by);
  if (own == filter.claims.end()) {
    if (weight == 0) return;
    by.filters.push_back(id);
    rollback unlist([&] { by.filters.pop_back(); });
    own = filter.claims.insert(own, {&by, 0, static_cast<uint32_t>(by.filters.size() - 1)});
    unlist.keep();
    if ((kinds(by.kind) & counted_sources) != 0) ++remote_claims_;
  }
  const int64_t growth = int64_t{weight} - std::exchange(own->weight, weight);
  if (growth > 0) own->grown = changes_;
  if (weight == 0) {
    const uint32_t moved = by.filters[own->position] = by.filters.back();
    std::ranges::find(filters_[moved].claims, &by, &claim::by)->position = own->position;
    by.filters.pop_back();
    *own = filter.claims.back();
    filter.claims.pop_back();
    if ((kinds(by.kind) & counted_sources) != 0) --remote_claims_;
  }
  if (growth != 0) publish(filter, by, growth);
  if (!filter.claims.empty()) return;
  by_text_.erase(hash_of(filter.subject(), filter.queue()), id);
  index_.unsubscribe(filter.indexed);
  filters_.destroy(id);
}

void interest_core::erase_if(interest_source& of,
                             const std::function<bool(const wanted_filter&)>& ends) {
  for (size_t i = of.filters.size(); i-- > 0;)
    if (ends(filters_[of.filters[i]])) set_claim(of, of.filters[i], 0);
}

bool interest_core::is_fresh(std::string_view subject, nanos since) {
  if (last_claim_ <= since) return false;
  const auto fresh = [&](const routing::subscription* s) {
    return filter_of(*s).claimed_at > since;
  };
  const routing::match_result& found = match(subject);
  return std::ranges::any_of(found.plain, fresh)
         || std::ranges::any_of(found.queues, [&](const routing::queue_match& group) {
              return std::ranges::any_of(group.members, fresh);
            });
}

// -- listeners ------------------------------------------------------------------------------------

void interest_core::publish(const wanted_filter& filter, const interest_source& by,
                            int64_t growth) {
  const filter_totals totals(filter);
  const auto has_changed = [&](source_kinds heard) {
    return (heard & kinds(by.kind)) != 0 && totals.of(heard).changed_by(growth);
  };
  if (const source_kinds near = near_sources(filter); has_changed(near))
    news_.near.push_back(change_of(filter, totals.of(near).now()));
  if (const source_kinds distant = distant_sources(filter); has_changed(distant))
    news_.distant.push_back(change_of(filter, totals.of(distant).now()));
  if (leaf_watcher_ && has_changed(leaf_connections))
    leaf_watcher_(filter, totals.of(leaf_connections).sum != 0);
  if (group_watcher_ && is_handover_group(filter.queue())) group_watcher_(filter, by);
  for (const auto& listener : members_) {
    if (!hears(*listener, by, filter)) continue;
    const route_line line = listener->kind == link_kind::route
                                ? line_for(*listener, by, filter, growth)
                                : route_line{{}, totals.heard_by(*listener)};
    if (!(line.is_renamed || line.weight.changed_by(growth)) || !may_hear(*listener, filter))
      continue;
    if (line.is_renamed) rename(*listener, line.names, filter, line.weight.now());
    else write(*listener, line.names, filter, line.weight.now());
  }
}

void interest_core::tell(const member& to, const wanted_filter& filter, bool begins) {
  if (to.kind != link_kind::route) {
    const uint32_t weight = filter_totals(filter).heard_by(to).now();
    if (weight != 0) write(to, {}, filter, begins ? weight : 0);
    return;
  }
  for (const claim& c : filter.claims) {
    if (!hears(to, *c.by, filter)) continue;
    const route_line line = line_for(to, *c.by, filter, 0);
    if (line.first == c.by) write(to, line.names, filter, begins ? line.weight.now() : 0);
  }
}

void interest_core::write(const member& to, peer_interest line, const wanted_filter& filter,
                          uint32_t weight) {
  send_line(to, line, filter.subject(), filter, weight);
}

/// An old peer keeps the first origin that it heard for a filter, so the entry has to be made anew.
/// It files entries under the exact text of their lines: one with a further blank covers the gap,
/// in which it would drop messages. The last line is for a peer that ignores that blank.
void interest_core::rename(const member& to, const peer_interest& names,
                           const wanted_filter& filter, uint32_t weight) {
  const std::string cover = std::string(filter.subject()) + ' ';
  send_line(to, {}, cover, filter, weight);
  write(to, {}, filter, 0);
  write(to, names, filter, weight);
  send_line(to, {}, cover, filter, 0);
  write(to, names, filter, weight);
}

void interest_core::send_line(const member& to, peer_interest line, std::string_view subject,
                              const wanted_filter& filter, uint32_t weight) {
  const link_role& role = to.link->role();
  line.leaf_line = is_leaf_connection(to.kind);
  if (role.account.empty()) line.account = account_;
  line.subject = subject;
  line.queue = filter.queue();
  line.weight = static_cast<int32_t>(weight);
  line_.clear();
  if (weight != 0) append_subscribe(line_, line, role.understands);
  else append_unsubscribe(line_, line, role.understands);
  line.subject = filter.subject();
  to.link->send_interest(line, line_);
}

void interest_core::for_each_filter(const filter_visitor& visit) const {
  filters_.visit_ids([&](uint32_t id) { visit(filters_[id]); });
}

shard_news interest_core::all_news() const {
  shard_news all;
  for_each_filter([&](const wanted_filter& filter) {
    const filter_totals totals(filter);
    if (const uint32_t weight = totals.of(near_sources(filter)).now())
      all.near.push_back(change_of(filter, weight));
    if (const uint32_t weight = totals.of(distant_sources(filter)).now())
      all.distant.push_back(change_of(filter, weight));
  });
  return all;
}

void interest_core::watch_leaf_interest(std::function<void(const wanted_filter&, bool)> watcher) {
  leaf_watcher_ = std::move(watcher);
  if (!leaf_watcher_) return;
  for_each_filter([&](const wanted_filter& filter) {
    if (filter_totals(filter).of(leaf_connections).sum != 0) leaf_watcher_(filter, true);
  });
}

} // namespace troupe::links
