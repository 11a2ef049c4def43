// A random tree of clusters: gateways among its roots, leaf connections below them.
#pragma once

#include <deque>
#include <vector>

#include "test/sim/simulated_link.hpp"

namespace troupe::test {

class cluster_tree {
public:
  /// Adds and starts the servers, which find their routes by themselves.
  explicit cluster_tree(cluster_simulation& world);

  /// Closes the leaf connections and gateways of a server; after a while it dials others.
  void redial(size_t node);
  bool has_failed_link() const;

private:
  struct site {
    size_t first = 0, size = 0; // of its nodes
    size_t parent = 0;
  };

  void dial(size_t node);
  void connect(size_t node, const site& to, const std::string& account);

  cluster_simulation& world_;
  size_t roots_;
  std::vector<site> sites_;
  std::vector<size_t> site_of_;                      // by node
  std::vector<std::vector<simulated_link*>> dialed_; // by node: both ends
  std::deque<simulated_link> links_;
};

} // namespace troupe::test
