#include "test/sim/cluster_tree.hpp"

#include <algorithm>

namespace troupe::test {

cluster_tree::cluster_tree(cluster_simulation& world) : world_(world), roots_(1 + world.below(3)) {
  for (size_t n = 0, count = roots_ + 1 + world.below(3); n < count; ++n) {
    sites_.push_back({site_of_.size(), 1 + world.below(2), world.below(n)});
    cluster::topology_settings s;
    s.self.cluster = "site" + std::to_string(n);
    for (size_t i = 0; i < sites_[n].size; ++i) {
      const size_t node = world.add(s, n < roots_ && roots_ > 1 ? s.self.cluster : "");
      s.routes.push_back({"node" + std::to_string(node) + ":6222", {}, {}});
      site_of_.push_back(n);
      world.start(node);
      world.after(world.up_to(std::chrono::seconds(1)), [this, node] { dial(node); });
    }
  }
  dialed_.resize(site_of_.size());
}

void cluster_tree::dial(size_t node) {
  const size_t own = site_of_[node];
  if (own >= roots_) {
    for (const char* const account : simulated_accounts)
      connect(node, sites_[sites_[own].parent], account);
    return;
  }
  for (size_t root = 0; root < roots_; ++root)
    if (root != own) connect(node, sites_[root], {});
}

void cluster_tree::connect(size_t node, const site& to, const std::string& account) {
  using links::link_kind;
  simulated_link& near = links_.emplace_back(*world_.servers[node]);
  simulated_link& far = links_.emplace_back(*world_.servers[to.first + world_.below(to.size)]);
  near.open(far, account.empty() ? link_kind::outbound_gateway : link_kind::hub, account);
  far.open(near, account.empty() ? link_kind::inbound_gateway : link_kind::leaf, account);
  dialed_[node].insert(dialed_[node].end(), {&near, &far});
}

void cluster_tree::redial(size_t node) {
  if (dialed_[node].empty()) return;
  for (simulated_link* const link : std::exchange(dialed_[node], {}))
    link->close();
  world_.after(std::chrono::seconds(1), [this, node] { dial(node); });
}

bool cluster_tree::has_failed_link() const {
  return std::ranges::any_of(links_, &simulated_link::has_failed);
}

} // namespace troupe::test
