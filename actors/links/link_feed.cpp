#include "actors/links/link_feed.hpp"

#include <caf/actor_cast.hpp>

#include <algorithm>
#include <utility>

namespace troupe::links {

void link_feed::attach(const link_environment& env, const link_role& role,
                       const proxy_limits& limits, const filter_maker& filter,
                       const output_handle& actor, output_port& port) {
  for (size_t r = 0; r < env.directories().size(); ++r) {
    if (!role.account.empty() && env.reactor_of(role.account) != r) continue;
    outlet& to = outlets_.emplace_back();
    to.reactor = static_cast<reactor_index>(r);
    to.directory = env.directories()[r];
    caf::anon_send(to.directory, std::make_shared<link_attached>(
                                     link_attached{gauges_, role, limits, filter(), actor,
                                                   to.reactor == home_.index() ? &port : nullptr}));
  }
  fence();
}

void link_feed::limit(const proxy_limits& limits) {
  tell_all(link_limited{gauges_->number, limits});
}

void link_feed::restrict(const filter_maker& filter) {
  for (const outlet& to : outlets_)
    caf::anon_send(to.directory,
                   std::make_shared<link_restricted>(link_restricted{gauges_->number, filter()}));
}

/// False: the link has left that directory.
bool link_feed::choose(const link_environment& env, std::string_view account) {
  chosen_ = nullptr;
  account_ = account;
  if (outlets_.size() == 1) return open(outlets_.front());
  const auto it = std::ranges::find(outlets_, env.reactor_of(account), &outlet::reactor);
  return it != outlets_.end() && open(*it);
}

bool link_feed::open(outlet& to) {
  proxy_ = nullptr;
  if (to.reactor == home_.index()) {
    proxy_ = static_cast<directory_actor*>(caf::actor_cast<caf::abstract_actor*>(to.directory))
                 ->proxy_of(gauges_->number);
    if (proxy_ == nullptr) return false;
  } else if (!to.input) {
    to.input = std::make_shared<link_input>(gauges_->number, home_.buffers());
  }
  chosen_ = &to;
  return true;
}

void link_feed::take_everywhere(const peer_op& op, buffer* block) {
  for (outlet& to : outlets_) {
    if (!open(to)) continue;
    if (proxy_ != nullptr) proxy_->take(op, block);
    else to.input->append(op, block);
  }
  chosen_ = nullptr;
}

void link_feed::end_input() {
  chosen_ = nullptr;
  for (outlet& to : outlets_) {
    if (!to.input) continue;
    to.unconsumed += to.input->bytes();
    caf::anon_send(to.directory, std::exchange(to.input, nullptr));
  }
}

void link_feed::fence() {
  end_input();
  for (outlet& to : outlets_)
    ++to.open_fences;
  tell_all(link_fence{gauges_->number});
}

bool link_feed::awaits_fence() const {
  return std::ranges::any_of(outlets_, [](const outlet& to) { return to.open_fences != 0; });
}

bool link_feed::is_congested() const {
  return std::ranges::any_of(outlets_, [](const outlet& to) {
    return to.is_congested || to.unconsumed > batch_credit::most_bytes;
  });
}

void link_feed::on_output(const output_facts& facts) {
  const auto from = std::ranges::find(outlets_, facts.from, &outlet::reactor);
  if (from == outlets_.end()) return;
  from->open_fences -= facts.fences;
  from->unconsumed -= facts.consumed_input;
  from->is_congested = facts.is_congested;
  if (facts.is_last) outlets_.erase(from);
}

void link_feed::report_progress() {
  if (gauges_->waiting.load(std::memory_order_relaxed) == 0) return;
  const uint64_t waiting = gauges_->waiting.exchange(0);
  for (const outlet& to : outlets_)
    if ((waiting >> to.reactor & 1) != 0)
      caf::anon_send(to.directory, link_drained{gauges_->number});
}

} // namespace troupe::links
