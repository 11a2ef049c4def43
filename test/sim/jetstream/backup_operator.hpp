// An operator who runs `troupe backup` and `troupe restore`, one command at a time. A command runs
// on a fiber beside any server, and is paused with it; its frames pass no socket.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/jetstream/operator/operator_runs.hpp"
#include "test/sim/jetstream/workload.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::test {

class backup_operator {
public:
  /// Each restore has an account of its own: "R0" and so on.
  static constexpr size_t most_restores = 3;

  backup_operator(cluster_simulation& world, workload& clients)
      : world_(world), clients_(clients) {}

  // Each starts a command, unless one runs.
  /// Adds the copies to the histories of their streams.
  void back_up();
  /// Repeats the last restore if that has failed; otherwise takes any run that has succeeded.
  void restore();
  /// Gets each message of the restores that have succeeded, and compares it with their runs.
  void read_restores();

  bool is_idle() const { return !is_busy_; }
  /// Of the last command; empty if it has succeeded.
  const std::string& failure() const { return failure_; }

  /// A command is about to begin a snapshot or a restore, or sends a chunk or an ack. Empty while
  /// there are no faults.
  std::function<void()> on_transfer;

private:
  using stream_copies = std::map<std::string, stream_history::copy>;
  struct saved_run {
    uint64_t number = 0;
    stream_copies streams;
  };
  struct restored_run {
    saved_run run;
    std::string account;
    bool has_succeeded = false;
  };

  void start(std::function<result<bool>(jetstream::api_client&)> command);
  jetstream::run_output output();
  result<void> record_run(call_span span);
  result<void> compare(jetstream::api_client& server, const restored_run& restored);

  cluster_simulation& world_;
  workload& clients_;
  storage::test::faulty_file_system files_{1};
  storage::backup_set set_{files_, "/backups"};
  std::vector<saved_run> runs_;
  std::vector<restored_run> restores_;
  std::string failure_;
  bool is_busy_ = false;
};

} // namespace troupe::test
