#include "actors/cluster/dial_plan.hpp"

#include <algorithm>

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

constexpr nanos redial_delay = 1s;
constexpr nanos longest_redial_delay = 30s;
constexpr nanos learned_for = 1h;
constexpr size_t max_learned = 1024;
constexpr nanos search_delay = 50ms;
/// Between the dials for servers that a search has missed. Each of those dials logs four lines.
constexpr nanos slow_search_delay = 5s;
/// A balancer with two servers gives the same one so often in a row once in 256 times.
constexpr int64_t most_answers_from_self = 8;
constexpr int64_t most_fruitless = 16;

bool is_idle(const dial_target& target) { return !target.link && target.next == nanos::max(); }

} // namespace

bool dial_target::has_searched() const { return fruitless > most_fruitless; }

dial_plan::dial_plan(const topology_settings& settings) : settings_(settings) {
  for (const route_address& to : settings.routes)
    targets_.push_back({.to = to, .configured = true, .server_id = {}, .link = {}});
}

void dial_plan::begin(nanos now) {
  for (dial_target& target : targets_) {
    target.next = now;
    target.delay = redial_delay;
  }
}

std::vector<dial_target> dial_plan::configure(nanos now) {
  std::vector<dial_target> gone;
  const auto& wanted = settings_.routes;
  for (const dial_target& target : targets_)
    if (target.configured && std::ranges::find(wanted, target.to) == wanted.end())
      gone.push_back(target);
  std::erase_if(targets_, [&](const dial_target& t) {
    return t.configured && std::ranges::find(wanted, t.to) == wanted.end();
  });
  for (const route_address& to : wanted) {
    if (std::ranges::any_of(targets_,
                            [&](const dial_target& t) { return t.configured && t.to == to; }))
      continue;
    std::erase_if(targets_,
                  [&](const dial_target& t) { return !t.link && t.to.address == to.address; });
    targets_.push_back({.to = to, .configured = true, .server_id = {}, .link = {}, .next = now});
    targets_.back().delay = redial_delay;
  }
  return gone;
}

/// Only `connect_retries` bounds the tries if it is set.
nanos dial_plan::patience(const dial_target& target, nanos now) const {
  return target.configured || settings_.connect_retries > 0 ? nanos::max() : now + learned_for;
}

void dial_plan::learn(std::string_view address, const peer_info& info, bool is_connected,
                      nanos now) {
  size_t learned = 0;
  for (dial_target& target : targets_) {
    if (target.to.address == address || target.server_id == info.server_id) {
      if (target.configured) return;
      target.server_id = info.server_id;
      target.to.address = address;
      target.only_completes = target.only_completes && is_connected;
      if (info.gossip == gossip_forced) target.gossip = gossip_forced;
      target.given_up = patience(target, now);
      if (!target.link) target.next = now;
      return;
    }
    learned += target.configured ? 0 : 1;
  }
  if (learned == max_learned) return;
  dial_target target{.to = {std::string{address}, {}, {}}, .server_id = info.server_id, .link = {}};
  if (info.auth_required) target.to.user = settings_.user, target.to.pass = settings_.pass;
  target.gossip = info.gossip;
  target.only_completes = is_connected;
  target.next = now;
  target.delay = redial_delay;
  target.given_up = patience(target, now);
  targets_.push_back(std::move(target));
}

dial_target* dial_plan::due(nanos now) {
  std::erase_if(targets_, [&](const dial_target& t) { return !t.link && t.given_up <= now; });
  const auto it = std::ranges::find_if(
      targets_, [&](const dial_target& t) { return !t.link && t.next <= now; });
  return it == targets_.end() ? nullptr : &*it;
}

dial_target* dial_plan::dialed_by(link_id link) {
  const auto it = std::ranges::find(targets_, link, &dial_target::link);
  return it == targets_.end() ? nullptr : &*it;
}

std::pair<int64_t, bool> dial_plan::attempt_of(link_id link) const {
  const auto it = std::ranges::find(targets_, link, &dial_target::link);
  return it == targets_.end() ? std::pair{int64_t{1}, false}
                              : std::pair{it->failures + 1, it->reached};
}

bool dial_plan::is_configured(std::string_view server_id) const {
  return std::ranges::any_of(
      targets_, [&](const dial_target& t) { return t.configured && t.server_id == server_id; });
}

bool dial_plan::is_dialing(std::string_view server_id) const {
  return std::ranges::any_of(
      targets_, [&](const dial_target& t) { return t.server_id == server_id && !is_idle(t); });
}

nanos dial_plan::deadline() const {
  nanos first = nanos::max();
  for (const dial_target& target : targets_)
    if (!target.link) first = std::min({first, target.next, target.given_up});
  return first;
}

void dial_plan::note_answer(dial_target& target, std::string_view server_id,
                            bool predecessor_runs) {
  if (target.server_id == server_id) {
    if (++target.repeats > most_fruitless && target.hosts == 1) target.shared = false;
    return;
  }
  target.shared = target.shared || predecessor_runs;
  target.server_id = server_id;
  target.repeats = 1;
  target.finds_only_self = false;
}

void dial_plan::suspect(std::string_view address,
                        const std::function<bool(const dial_target&)>& is_taken, nanos now) {
  for (dial_target& target : targets_) {
    if (target.to.address != address || !(target.is_searched() || is_taken(target))) continue;
    target.shared = true;
    target.repeats = target.fruitless = 0;
    if (!target.link) target.next = std::min(target.next, now);
  }
}

void dial_plan::reached_self(dial_target& target, const search_state& cluster, nanos jitter,
                             nanos now) {
  const bool is_usual = target.repeats >= most_answers_from_self;
  if (target.is_searched()) {
    search_on(target, cluster, jitter, now);
    target.finds_only_self = is_usual && target.has_searched();
    return;
  }
  settle(target, false, now);
  target.finds_only_self = is_usual;
  if (!is_usual) target.next = now + search_delay + jitter;
  else if (cluster.peers == 0) target.next = now + slow_search_delay + jitter;
}

/// One server may have several addresses, so a name's hosts count only once two servers have
/// answered there.
void dial_plan::search_on(dial_target& target, const search_state& cluster, nanos jitter,
                          nanos now) {
  settle(target, false, now);
  ++target.fruitless;
  if (!target.has_searched()) target.next = now + search_delay + jitter;
  else if (cluster.has_vacancy) target.next = now + redial_delay + jitter;
  else if (cluster.peers == 0 || (target.shared && cluster.peers + 1 < target.hosts))
    target.next = now + slow_search_delay + jitter;
}

void dial_plan::settle(dial_target& target, bool again, nanos now) {
  target.link.reset();
  target.failures = 0;
  target.delay = redial_delay;
  target.next = again ? now : nanos::max();
  target.given_up = nanos::max();
}

void dial_plan::fail(dial_target& target, nanos jitter, nanos now) {
  target.link.reset();
  ++target.failures;
  if (!target.configured && settings_.connect_retries > 0
      && target.failures > settings_.connect_retries) {
    return drop(target);
  }
  target.next = now + target.delay + jitter;
  if (settings_.connect_backoff) target.delay = std::min(2 * target.delay, longest_redial_delay);
}

void dial_plan::lost(std::string_view server_id, nanos jitter, nanos now) {
  for (dial_target& target : targets_) {
    if (!target.is_searched() && !target.finds_only_self && target.server_id != server_id) continue;
    target.fruitless = 0;
    if (is_idle(target) || target.server_id == server_id) target.given_up = patience(target, now);
    if (is_idle(target)) target.next = now + redial_delay + jitter;
  }
}

void dial_plan::drop(dial_target& target) {
  targets_.erase(targets_.begin() + (&target - targets_.data()));
}

void dial_plan::drop_learned(std::string_view server_id) {
  std::erase_if(targets_,
                [&](const dial_target& t) { return !t.configured && t.server_id == server_id; });
}

} // namespace troupe::cluster
