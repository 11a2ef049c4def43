#include "actors/routing/shard_actor.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <bit>
#include <exception>
#include <stdexcept>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/observe/refused_lines.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/routing/exchange.hpp"
#include "actors/routing/handover_order.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/routing/publish_sender.hpp"
#include "actors/routing/request_repeater.hpp"
#include "actors/routing/untaken_watch.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/peer/handover_group.hpp"
#include "protocol/peer/hop_marker.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::routing {

namespace {

uint64_t next_random(uint64_t& state) {
  state += 0x9e3779b97f4a7c15;
  uint64_t z = state;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}

/// Uniform in [0, bound), without the bias of a modulo.
uint64_t pick_below(uint64_t& state, uint64_t bound) {
  return static_cast<uint64_t>((static_cast<unsigned __int128>(next_random(state)) * bound) >> 64);
}

/// Pulls and direct gets go to the subscriptions of their streams instead.
bool is_gate_request(std::string_view subject) {
  return subject.starts_with("$JS.API.") && !subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.")
         && !subject.starts_with("$JS.API.DIRECT.GET.");
}

bool may_match_gate_request(std::string_view filter) {
  if (filter.starts_with("$JS.API.")) return is_gate_request(filter);
  return filter.starts_with('*') || filter.starts_with('>') || filter.starts_with("$JS.*")
         || filter.starts_with("$JS.>");
}

} // namespace

shard_actor::shard_actor(caf::actor_config& cfg, std::shared_ptr<const account_info> account,
                         shard_peers_ptr peers, std::shared_ptr<observe::reactor_counters> counters,
                         bool use_cache, bool has_peers)
    : pinned(cfg),
      core_(home().index(), shard_options{.cache = use_cache,
                                          .has_peers = has_peers,
                                          .hash_seed = random_seed(),
                                          .shared = peers->shared()}),
      account_(std::move(account)),
      counters_(std::move(counters)),
      peers_(std::move(peers)),
      random_(random_seed()),
      cache_timer_(home(), core_, [this](bool is_matching) { size_targets(is_matching); }) {}

std::string shard_actor::label() const {
  return "Shard of account " + account_->name + " on reactor " + std::to_string(home().index());
}

shard_actor::behavior_type shard_actor::make_behavior() {
  open();
  return {
    [this](const interest_batch_ptr& batch) { interest_.take(batch); },
    [this](const interest_wanted& what) { interest_.send_all(what.by); },
    [this](const account_links_ptr& links) { use(links); },
    [this](const delivery_batch_ptr& batch) { take_batch(*batch); },
  };
}

void shard_actor::open() {
  if (is_open_.exchange(true, std::memory_order_relaxed) || !peers_) return;
  if (peers_->has_seen_streams()) sender().on_interest({});
  if (shard_service* service = peers_->service(home().index())) service->on_shard_opened(account_->name);
}

void shard_actor::size_targets(bool is_matching) {
  if (!is_matching && (outgoing_set_ | queue_target_set_) != 0) return;
  const auto resize = [places = is_matching ? links_place_ + size_t{1} : 0](auto& by_target) {
    by_target.resize(places);
    by_target.shrink_to_fit();
  };
  resize(outgoing_);
  resize(contributors_);
  resize(queue_targets_);
}

void shard_actor::use(account_links_ptr links) {
  if (!links || !peers_ || (links_ && links_->version >= links->version)) return;
  links_ = std::move(links);
  for (const auto& [who, tell] : links_watchers_) tell();
}

void shard_actor::on_exit() {
  // Peers refer to each other: without this the handles would keep themselves alive.
  peers_.reset();
  links_.reset();
  sender_.reset();
  repeater_.reset();
  has_answers_ = false;
  for (auto& batch : outgoing_) batch = nullptr;
  outgoing_set_ = 0;
  cache_timer_.stop();
}

subscription* shard_actor::subscribe(subscriber* owner, std::string_view subject,
                                     std::string_view queue, std::string_view sid) {
  return is_private_subject(subject) ? nullptr : subscribe_private(owner, subject, queue, sid);
}

subscription* shard_actor::subscribe_private(subscriber* owner, std::string_view subject,
                                             std::string_view queue, std::string_view sid) {
  if (peers_ && queue.empty() && may_match_gate_request(subject)) peers_->add_api_listener(home().index());
  return subscribe_gate(owner, subject, queue, sid);
}

subscription* shard_actor::subscribe_gate(subscriber* owner, std::string_view subject,
                                          std::string_view queue, std::string_view sid) {
  if (!is_line_word(subject) || !is_line_word(queue)) [[unlikely]] {
    observe::record_refused_line(account_->name, is_line_word(subject) ? line_flaw{"queue", queue}
                                                                       : line_flaw{"subject", subject});
    return nullptr;
  }
  subscription* sub = core_.subscribe(owner, subject, queue, sid);
  try {
    if (core_.has_interest_changes()) publish_at_turn_end();
    if (is_publish_group(queue)) note_group_interest(subject, queue);
    note_repeat_interest(subject, queue);
  } catch (...) {
    if (sub) core_.unsubscribe(sub);  // its owner does not know of it
    throw;
  }
  if (sub) {
    counters_->subscriptions.add(1);
    traffic_.subscriptions.add(1);
  }
  return sub;
}

void shard_actor::unsubscribe(subscription* sub) {
  if (!expired_.empty()) forget_expired(sub);
  counters_->subscriptions.sub(1);
  traffic_.subscriptions.sub(1);
  const bool is_of_stream = sender_ && sub->in_queue() && is_publish_group(core_.queue_of(*sub));
  const std::string group(is_of_stream ? core_.queue_of(*sub) : "");
  if (repeater_ && sub->in_queue() && is_repeat_group(core_.queue_of(*sub))) {
    std::string subject;
    core_.subject_of(*sub, subject);
    repeater_->on_interest(subject);
  }
  core_.unsubscribe(sub);
  if (is_of_stream) sender_->on_interest(group);
  if (core_.has_interest_changes()) publish_at_turn_end();
}

void shard_actor::unsubscribe_all(std::span<subscription* const> subs) {
  if (!expired_.empty())
    for (const subscription* sub : subs) forget_expired(sub);
  counters_->subscriptions.sub(static_cast<int64_t>(subs.size()));
  traffic_.subscriptions.sub(static_cast<int64_t>(subs.size()));
  core_.unsubscribe_all(subs);
  if (core_.has_interest_changes()) publish_at_turn_end();
}

// -- publishing ------------------------------------------------------------------------------------

bool shard_actor::publish(const message& m, producer* from, const request_chain* chain) {
  return !is_private_subject(m.subject) && publish_private(m, from, chain);
}

bool shard_actor::publish_private(const message& m, producer* from, const request_chain* chain) {
  if (const line_flaw flaw = flaw_of(m)) [[unlikely]] {
    observe::record_refused_line(account_->name, flaw);
    return false;
  }
  const bool is_taken = !m.subject.empty() && publish_parsed(m, from, chain);
  if (has_answers_ && is_private_subject(m.subject)) sender_->publish_answers();
  return is_taken;
}

// These two keep their copies of a message off the stack of each publish.
[[gnu::noinline]] bool shard_actor::publish_diverted(const message& m, producer* from,
                                                     const request_chain* chain) {
  message diverted = m;
  diverted.is_diverted = true;
  forward(diverted, uint64_t{1} << links_place_, from, false);
  if (links_ && links_->imports.may_serve(m.subject)) serve(m, from, chain);
  return true;
}

/// Neither the reactors here nor those of the service know what became of it at the others.
[[gnu::noinline]] bool shard_actor::publish_watched(const message& m, uint64_t plain_targets,
                                                    producer* from, const request_chain* chain) {
  return publish_to_services(watched_message(m), plain_targets, false, from, chain);
}

bool shard_actor::publish_parsed(const message& m, producer* from, const request_chain* chain) {
  // Two rare cases share one branch.
  if ((std::bit_cast<uintptr_t>(guard_) | queue_target_set_) != 0) [[unlikely]] {
    if (guard_ != nullptr && guard_->takes(m)) return true;
    if (queue_target_set_) forget_queue_targets();
  }
  const match_result& r = core_.match(m.subject);
  if (r.remote_plain > all_places_) [[unlikely]]
    return publish_diverted(m, from, chain);
  if (m.subject.front() == '$') [[unlikely]]
    request_repeater::on_publish(*this, m, r);
  bool delivered = deliver_plain(r, m);
  for (const queue_match& q : r.queues)
    delivered |= is_publish_group(q.name) ? publish_to_stream(r, q, m) : deliver_queue(q, m, 0);
  if (!m.reply.empty() && !delivered && r.empty()) [[unlikely]]
    publish_sender::on_no_responders(*this, m.subject);
  if (m.hurry != haste::none) [[unlikely]]
    report_kept_up(r, m);
  if (links_ && links_->imports.may_serve(m.subject)) [[unlikely]] {
    if (!m.wants_untaken || delivered)
      return publish_to_services(m, r.remote_plain, delivered, from, chain);
    return publish_watched(m, r.remote_plain, from, chain);
  }
  // Saves instructions: most messages need none of the steps below.
  if ((r.remote_plain | queue_target_set_ | std::bit_cast<uintptr_t>(m.watch)) == 0
      && expired_.empty())
    return delivered;
  if (m.watch && delivered) [[unlikely]]
    m.watch->took();
  if (r.remote_plain | queue_target_set_) {
    // Most messages follow their publisher's last one into the batch for a single target.
    const auto target = static_cast<size_t>(std::countr_zero(r.remote_plain));
    if (queue_target_set_ == 0 && r.remote_plain >> target == 1 && !m.trace && outgoing_[target]
        && !contributors_[target].empty() && contributors_[target].back() == from)
      outgoing_[target]->append(m, true, m.wants_untaken && !delivered);
    else forward(m, r.remote_plain, from, delivered);
    delivered = true;
  }
  if (!expired_.empty()) remove_expired();
  return delivered;
}

void shard_actor::publish_guarded(const message& m) {
  if (!publish_parsed(m, nullptr) && m.wants_untaken && exchange_)
    exchange_->untaken({m.producer, std::string(m.subject), std::string(m.reply), {}});
}

/// The rest of a publish where services of other accounts may take the message too.
bool shard_actor::publish_to_services(const message& m, uint64_t plain_targets, bool delivered,
                                      producer* from, const request_chain* chain) {
  if (m.watch && delivered) m.watch->took();
  if (plain_targets | queue_target_set_) {
    forward(m, plain_targets, from, delivered);
    delivered = true;
  }
  if (!expired_.empty()) remove_expired();
  // Last, for it may come back here: the match is not used any more.
  return serve(m, from, chain) || delivered;
}

bool shard_actor::serve(const message& m, producer* from, const request_chain* chain) {
  if (!exchange_ || is_private_subject(m.subject) || mqtt::is_channel_subject(m.subject)) return false;
  bool taken = false;
  const auto links = links_;  // a reload may come meanwhile
  links->imports.for_each_service(m.subject, [&](const service_import& import) {
    taken |= exchange_->serve(*links, import, m, from, chain);
  });
  return taken;
}

std::optional<std::string> shard_actor::map(std::string_view subject) {
  if (!links_ || links_->mappings.empty()) return {};
  return links_->mappings.select(subject, links_->cluster, next_random(random_));
}

[[gnu::always_inline]]
inline bool shard_actor::deliver_plain(const match_result& r, const message& m) {
  bool delivered = false;
  for (subscription* sub : r.plain) {
    if (sub->max == 0) [[likely]]
      delivered |= sub->owner->deliver(*sub, m);
    else
      delivered |= deliver_one(*sub, m);
  }
  return delivered;
}

bool shard_actor::deliver_one(subscription& sub, const message& m) {
  if (sub.max == 0) return sub.owner->deliver(sub, m);
  // The message that reaches the bound is still delivered; the subscription goes after the match.
  if (sub.delivered >= sub.max) {
    if (m.trace) sub.owner->trace_egress(sub, m, trace_text::expired);
    return false;
  }
  if (!sub.owner->deliver(sub, m)) return false;
  if (sub.delivered >= sub.max) expired_.push_back(&sub);
  return true;
}

/// Whether a member here took it; else it is noted for another reactor, if there are members.
bool shard_actor::deliver_queue(const queue_match& q, const message& m, uint8_t hops) {
  if (is_handover_group(q.name)) {
    if (deliver_to_member(q, m, 0)) return true;
    if (const auto next = next_handover_place(q, m.producer.reactor, 0, links_place_))
      note_remote_queue(*next, q.name, hops);
    return false;
  }
  uint64_t near = q.total_weight, on_node = q.total_weight;
  for (const remote_weight& w : q.remote) {
    if (w.reactor > links_place_) near -= w.weight;
    if (w.reactor >= links_place_) on_node -= w.weight;
  }
  // A replica here answers a direct get sooner, and another server may have fallen silent.
  const bool stays = on_node != near && on_node != 0 && q.name == direct_get_queue;
  if (stays) near = on_node;
  uint64_t at = pick_below(random_, near);
  if (at < q.local_weight && deliver_to_member(q, m, at)) return true;
  if (near == q.local_weight) {
    if (near != q.total_weight) note_remote_queue(links_place_, q.name, hops);
    return false;
  }
  // Elsewhere, by weight; also when no member here could take it.
  at = at < q.local_weight ? pick_below(random_, near - q.local_weight) : at - q.local_weight;
  for (const remote_weight& w : q.remote) {
    if (w.reactor > links_place_ || (stays && w.reactor == links_place_)) continue;
    if (at < w.weight) {
      note_remote_queue(w.reactor, q.name, hops);
      return false;
    }
    at -= w.weight;
  }
  return false;
}

[[gnu::always_inline]]
inline bool shard_actor::deliver_to_member(const queue_match& q, const message& m, uint64_t start) {
  const size_t size = q.members.size();
  for (size_t i = start; i < start + size; ++i)
    if (deliver_one(*q.members[i < size ? i : i % size], m)) return true;
  return false;
}

/// Tells a watched publisher of the first subscriber here that keeps up. Any member of a queue group
/// counts: it gets its share of the messages.
void shard_actor::report_kept_up(const match_result& r, const message& m) {
  if (!is_watched(m.hurry) || !exchange_) return;
  const auto reports = [&](const subscription* sub) {
    if (!sub->owner->keeps_up(m)) return false;
    const kept_up_report report{m.producer, sub->owner->id(), home().now()};
    if (std::exchange(last_report_, report) != report)
      exchange_->pace(m.producer, {pace_order::kept_up, static_cast<uint32_t>(value(report.reader))});
    return true;
  };
  if (std::ranges::any_of(r.plain, reports)) return;
  for (const queue_match& q : r.queues)
    if (std::ranges::any_of(q.members, reports)) return;
}

void shard_actor::expire_later(subscription& sub) {
  if (std::find(expired_.begin(), expired_.end(), &sub) != expired_.end()) return;
  expired_.push_back(&sub);
  publish_at_turn_end();
}

void shard_actor::forget_expired(const subscription* sub) { std::erase(expired_, sub); }

void shard_actor::remove_expired() {
  // The owner takes it out of its own table and calls unsubscribe.
  std::vector<subscription*> gone;
  gone.swap(expired_);
  for (subscription* sub : gone) sub->owner->expired(*sub);
  gone.clear();
  gone.swap(expired_);
}

// -- between reactors ------------------------------------------------------------------------------

void shard_actor::inject_failure() {
  const auto next = static_cast<reactor_index>((home().index() + 1) % links_place_);
  const auto nothing = std::make_shared<const interest_batch>(interest_batch{next, {}});
  if (next == home().index() || !interest_.retry(nothing, injected_failure().what()))
    throw injected_failure();
}

/// Left by a call that failed; the names are gone.
void shard_actor::forget_queue_targets() {
  for (remote_delivery& how : queue_targets_) {
    how.queues.clear();
    how.hops = 0;
  }
  queue_target_set_ = 0;
}

[[gnu::always_inline]]
inline void shard_actor::note_remote_queue(reactor_index target, std::string_view queue, uint8_t hops) {
  remote_delivery& how = queue_targets_[target];
  how.queues.push_back(queue);
  how.hops = std::max(how.hops, hops);
  queue_target_set_ |= uint64_t{1} << target;
}

// It travels as a queue group without a name.
void shard_actor::pass_to(reactor_index target) { note_remote_queue(target, "", 0); }

void shard_actor::forward(const message& m, uint64_t plain_targets, producer* from, bool taken) {
  // The other gates would decline it. If nobody has taken it, their reactors report that.
  if (is_gate_request(m.subject) && (taken || queue_target_set_ != 0) && peers_) [[unlikely]]
    plain_targets &= peers_->api_listeners() | place_bit(m.producer.reactor % links_place_)
                     | ~(place_bit(links_place_) - 1);
  const uint64_t targets = plain_targets | queue_target_set_;
  const bool wants_untaken = m.wants_untaken && !taken;
  // With several targets none of them knows what became of it at the others.
  if (wants_untaken && !std::has_single_bit(targets)) [[unlikely]]
    return forward(watched_message(m), plain_targets, from, false);
  for (uint64_t left = targets; left; left &= left - 1) {
    auto target = static_cast<reactor_index>(std::countr_zero(left));
    bool plain = (plain_targets >> target) & 1;
    delivery_batch& batch = batch_for(target);
    if (m.trace && target >= home().pool().size()) [[unlikely]]
      m.trace->note_peer();
    if ((queue_target_set_ >> target) & 1) {
      remote_delivery& how = queue_targets_[target];
      how.plain = plain;
      batch.append(m, how, wants_untaken);
      how.queues.clear();
      how.hops = 0;
    } else {
      batch.append(m, plain, wants_untaken);
    }
    producer_list& list = contributors_[target];
    if (from && (list.empty() || list.back() != from)) list.push_back(from);
  }
  queue_target_set_ = 0;
}

[[gnu::always_inline]]
inline delivery_batch& shard_actor::batch_for(reactor_index target) {
  if (!outgoing_[target]) {
    outgoing_[target] = std::make_shared<delivery_batch>(home().index(), home().buffers());
    outgoing_set_ |= place_bit(target);
    publish_at_turn_end();
  }
  return *outgoing_[target];
}

/// The reactor knows hooks by their address: the shard stays there until it was called, though its
/// account may end meanwhile.
void shard_actor::publish_at_turn_end() {
  if (queued) return;
  until_published_ = caf::strong_actor_ptr(ctrl());
  home().publish_later(*this);
}

void shard_actor::at_turn_end() {
  try {
    publish_gathered();
  } catch (const std::exception& e) {
    // Interest or messages were lost on their way: the reactor ends the node.
    throw std::runtime_error(label() + ": " + e.what());
  }
}

void shard_actor::publish_gathered() {
  const caf::strong_actor_ptr until_done = std::move(until_published_);
  until_published_ = nullptr;
  const busy_scope busy(*this);
  if (!expired_.empty()) remove_expired();
  if (!peers_) return;
  if (sender_) sender_->at_turn_end();
  if (repeater_) repeater_->at_turn_end();
  send_interest();
  for (uint64_t left = outgoing_set_; left != 0; left &= left - 1)
    send_batch(static_cast<reactor_index>(std::countr_zero(left)));
}

void shard_actor::send_batch(reactor_index target) {
  delivery_batch_ptr batch = std::move(outgoing_[target]);
  outgoing_[target] = nullptr;
  outgoing_set_ &= ~place_bit(target);
  counters_->forwarded_msgs.add(batch->messages());
  counters_->forwarded_batches.add(1);
  // What waits for another server is bounded where it waits for its socket.
  if (target >= home().pool().size()) {
    contributors_[target].clear();
    return caf::anon_send(peers_->at(target), std::move(batch));
  }
  const bool is_full = home().charge_batch(target, batch->bytes());
  caf::anon_send(peers_->at(target), std::move(batch));
  producer_list list;
  list.swap(contributors_[target]);
  if (is_full)
    for (producer* p : list) p->pause_for_link(target);
  list.clear();
  list.swap(contributors_[target]);
}

/// A message that cannot be delivered is left out: the shard, and what else came, stay.
void shard_actor::take_batch(delivery_batch& batch) {
  count_messages(batch.messages(), home().now());
  const nanos began = steady_now();
  batch.for_each([this](const message& m, const remote_delivery& how) __attribute__((always_inline)) {
    try {
      take_message(m, how);
    } catch (const std::exception& e) {
      counters_->failures.add(1);
      log::error("{}: a message is left out: {}", label(), e.what());
      forget_queue_targets();
      // Somebody may have got it: nobody says that nobody did.
      if (m.watch) m.watch->took();
    }
    if (m.watch && m.watch->leave() && exchange_) [[unlikely]]
      exchange_->untaken(m.watch->request());
  });
  if (exchange_) exchange_->publish_answers();
  home().settle_batch(batch.from(), batch.bytes(), steady_now() - began);
}

[[gnu::always_inline]]
inline void shard_actor::take_message(const message& m, const remote_delivery& how) {
  const match_result& r = core_.match(m.subject);
  bool taken = how.plain && deliver_plain(r, m);
  if (!how.queues.empty()) taken |= take_queues(m, r, how);
  if (m.hurry != haste::none && taken) [[unlikely]]
    report_kept_up(r, m);
  if (m.watch && taken) [[unlikely]]
    m.watch->took();
  if (queue_target_set_)
    forward(m, 0, nullptr, taken);
  else if (m.wants_untaken && !taken && exchange_)
    exchange_->untaken({m.producer, std::string(m.subject), std::string(m.reply), {}});
  if (!expired_.empty()) remove_expired();
  if (m.trace) [[unlikely]] end_trace(*m.trace);
  if (has_answers_) [[unlikely]] sender_->publish_answers();
  home().run_early_flushes();
}

/// For the groups of which this reactor was picked; whether a member here took it.
bool shard_actor::take_queues(const message& m, const match_result& r, const remote_delivery& how) {
  bool taken = false;
  for (std::string_view wanted : how.queues) {
    if (wanted.empty()) [[unlikely]]
      taken |= give_to_service(m);
    else if (is_publish_group(wanted)) taken |= take_stamped(r, m, wanted);
    for (const queue_match& q : r.queues) {
      if (q.name != wanted) continue;
      if (is_handover_group(q.name)) {
        if (deliver_to_member(q, m, 0)) {
          taken = true;
          break;
        }
        const reactor_index start = m.producer.reactor;
        const auto next =
            next_handover_place(q, start, turn_of(home().index(), start) + 1, links_place_);
        // Only the way back to the links counts as a hop: the circle ends by itself.
        if (next && *next < links_place_) note_remote_queue(*next, q.name, how.hops);
        else if (next && how.hops < max_queue_hops)
          note_remote_queue(*next, q.name, static_cast<uint8_t>(how.hops + 1));
        break;
      }
      // The weights said that members are here. If they left meanwhile, pass it on.
      const bool done =
        !q.members.empty() && deliver_to_member(q, m, pick_below(random_, q.members.size()));
      taken |= done;
      if (!done && q.total_weight > q.local_weight && how.hops < max_queue_hops)
        redraw(q, m, static_cast<uint8_t>(how.hops + 1));
      break;
    }
  }
  return taken;
}

bool shard_actor::give_to_service(const message& m) {
  shard_service* const service = peers_ ? peers_->service(home().index()) : nullptr;
  return service != nullptr && service->take_passed(account_->name, m);
}

void shard_actor::end_trace(message_trace& trace) {
  if (trace.leave() && exchange_) exchange_->publish_trace(trace);
}

} // namespace troupe::routing
