// A random tree of clusters: gateways among its roots, leaf connections below them.
#pragma once

#include <string>
#include <vector>

#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

class cluster_tree {
public:
  /// Adds and starts the servers, which find their links by themselves.
  explicit cluster_tree(cluster_simulation& world);

  /// Cuts the leaf connections and gateways that a server has dialed. `half_open`: the other ends
  /// hear nothing of it.
  void cut_uplinks(const simulated_server& of, bool half_open);
  /// Now that nobody disturbs it: each server has all its links. Takes virtual time.
  void check_links();

private:
  struct site {
    size_t first = 0, size = 0; // of its nodes
    size_t parent = 0;
  };

  std::string config_of(size_t node) const;
  std::string gateway_block(size_t node) const;
  std::string leaf_block(size_t node) const;
  static std::string urls_of(const site& to, link_port port, const std::string& user);

  cluster_simulation& world_;
  size_t roots_;
  std::vector<site> sites_;
  std::vector<size_t> site_of_; // by node
};

} // namespace troupe::test
