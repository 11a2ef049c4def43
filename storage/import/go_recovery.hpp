// The changes that nats-server would recover at its next start, and that its streams' folders lack.
//
// A server that was stopped has written all that it has confirmed. After a crash that may be in its
// Raft logs only. Only reads; waits for the disk.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/import/go_assignments.hpp"
#include "storage/import/go_folder.hpp"

namespace troupe::storage {

class go_recovery {
public:
  /// Both outlive it.
  go_recovery(file_system& files, const go_store& store);

  /// False also after a crash that came when the server had written everything.
  bool has_crashed() const { return has_crashed_; }
  /// Empty for a server that was in no cluster.
  const result<go_assignments>& assignments() const { return assignments_; }

  /// As read_go_setup(), with the deliveries and acks of the consumers' logs.
  result<go_stream_setup> read_setup(const go_folder& folder) const;
  /// A line for each change that an import would miss.
  std::vector<std::string> find_missing() const;

private:
  const go_assignment* assignment_of(const go_folder& folder) const;
  bool has_log(const go_placement& placed) const { return groups_.contains(placed.group); }
  std::string log_folder(const std::string& group) const;
  result<void> replay(const go_placement& placed, go_consumer& consumer) const;

  struct survey;
  void compare_messages(const go_folder& folder, survey& found) const;
  void compare_assignments(const go_folder& folder, survey& found) const;
  void compare_placement(const std::string& label, const std::string& path,
                         const go_placement& placed, survey& found) const;
  void find_uncreated(survey& found) const;

  file_system& files_;
  const go_store& store_;
  result<go_assignments> assignments_ = go_assignments{};
  std::set<std::string> groups_; // the Raft groups that have a folder here
  bool has_crashed_ = false;
};

} // namespace troupe::storage
