#include "actors/links/flow_holds.hpp"

#include <algorithm>
#include <utility>

namespace troupe::links {

void flow_holds::on_sent(const routing::producer_ref& from, std::string_view subject, nanos now) {
  const auto it = flows_.find(flow_of(subject));
  if (it == flows_.end()) return;
  held_flow& flow = it->second;
  if (flow.held.empty()) flow.until = now + hold_lifetime;
  if (std::ranges::find(flow.held, from) != flow.held.end()) return;
  flow.held.push_back(from);
  port_.pace(from, {pace_order::hold});
}

void flow_holds::hold(uint32_t flow, nanos now) {
  held_flow& one = flows_[flow];
  ++one.readers;
  one.until = now + hold_lifetime;
}

/// Each time a reader has room again all may send a little.
void flow_holds::release(uint32_t flow) {
  const auto it = flows_.find(flow);
  if (it == flows_.end()) return;
  let_go(it->second);
  if (--it->second.readers == 0) flows_.erase(it);
}

void flow_holds::renew(nanos now) {
  for (auto& [number, flow] : flows_)
    flow.until = now + hold_lifetime;
}

nanos flow_holds::deadline() const {
  nanos next = nanos::max();
  for (const auto& [number, flow] : flows_)
    if (!flow.held.empty()) next = std::min(next, flow.until);
  return next;
}

void flow_holds::on_deadline(nanos now) {
  for (auto& [number, flow] : flows_)
    if (flow.until <= now) let_go(flow);
}

void flow_holds::release_all() {
  on_deadline(nanos::max());
  flows_.clear();
}

void flow_holds::let_go(held_flow& flow) {
  for (const routing::producer_ref& who : std::exchange(flow.held, {}))
    port_.pace(who, {pace_order::release});
}

} // namespace troupe::links
