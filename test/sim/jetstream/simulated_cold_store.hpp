// The one cold store of all simulated servers, in memory, with its faults. A killed process does
// not reach it any more.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/cold/blob_store.hpp"
#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

class simulated_cold_store final : public storage::blob_store {
public:
  /// Gives all servers a new store, with small objects and a short hour. None runs yet.
  static std::shared_ptr<simulated_cold_store> attach(cluster_simulation& world);
  explicit simulated_cold_store(cluster_simulation& world) : world_(world) {}

  /// Begins an outage, or a time of lost answers or wrong bytes, or nothing.
  void strike();
  /// Returns when all faults so far are over.
  nanos calm_from() const;
  /// Returns whether a fault of the store explains this line of a log.
  bool explains(std::string_view text) const;

  result<void> put(const std::string& name, std::string_view bytes) override;
  result<std::string> read(const std::string& name, uint64_t offset, size_t size) override;
  result<storage::blob_removal> remove(const std::string& name) override;
  result<std::vector<storage::blob_entry>> list(const std::string& folder) override;

  std::map<std::string, std::string> objects;

private:
  bool is_down() const;
  bool loses_answer();

  cluster_simulation& world_;
  nanos down_until_{}, loses_until_{}, lies_until_{};
};

} // namespace troupe::test
