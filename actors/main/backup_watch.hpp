// Both ends of what `troupe backup` reports to its server for /statusz.
//
// A run keeps the socket of its first report open. A socket that closes before the second report
// therefore shows a killed command, without a timeout.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/operator/bus_socket.hpp"
#include "protocol/result.hpp"
#include "storage/backup/backup_history.hpp"

namespace troupe {

inline constexpr std::string_view report_backup_command = "report the backup";
inline constexpr std::size_t max_backup_report_bytes = 32 * 1024;

/// The command's end.
class backup_reporter {
public:
  backup_reporter(pid_t server, std::chrono::milliseconds timeout, storage::backup_scope scope);

  void begin();
  /// Reports the run's result, which is a success if `failure` is empty. Returns an error only if
  /// the server knows of the run and has not stored its result.
  result<void> end(const std::string& failure) const;
  /// Has the server drop its records of the scope.
  result<void> forget() const;

private:
  std::string report(std::string_view event, const std::string& failure = {}) const;

  const pid_t server_;
  const std::chrono::milliseconds timeout_;
  const storage::backup_scope scope_;
  const std::string id_;
  std::optional<jetstream::bus_socket> socket_;
};

/// The server's end. It serves from memory, so a full disk hides no failure before a restart.
/// Any thread that may wait for the disk.
class backup_watch {
public:
  /// Takes a report that came on the socket `fd`. `store` is empty if JetStream did not answer.
  result<std::string> take_report(const std::string& store, int fd, const std::string& report);
  /// Returns the records of the store, after it has failed the runs whose commands have gone.
  std::vector<storage::backup_record> records(const std::string& store);

private:
  /// Twice as many as the server serves: the others are about to report its refusal.
  static constexpr std::size_t max_open_runs = 16;

  struct open_run {
    storage::backup_scope scope;
    std::uint64_t began = 0;
    std::unique_ptr<jetstream::bus_socket> socket;
  };

  void refresh(const std::string& store);
  result<void> begin_run(const std::string& id, const storage::backup_scope& scope, int fd);
  void end_run(const std::string& id, const storage::backup_scope& scope,
               const std::string& failure);

  std::mutex mutex_;
  std::string store_; // empty until the history is loaded
  storage::backup_history history_;
  std::map<std::string, open_run> open_; // by the id that the command chose
};

/// Returns a report as the audit log shows it, or nothing for the start and the end of a run.
std::optional<std::string> audited_backup_report(const std::string& report);

} // namespace troupe
