// A server's record of how the runs of `troupe backup` have ended, for each directory and choice of
// streams. docs/internals/monitoring.md has the format of its file.
//
// Pure. The decoder is safe on any bytes. Times are Unix seconds, and 0 is "never".
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe::storage {

inline constexpr const char* backup_history_name = "/backup_history";

/// The directory that a run writes to, and the streams that it saves.
struct backup_scope {
  std::string directory{}, account{}, stream{}; // an empty account or stream means all

  bool operator==(const backup_scope&) const = default;
  /// Returns whether a run of this scope saves all that a run of `other` does, in the same place.
  bool covers(const backup_scope& other) const;
};

struct backup_record {
  backup_scope scope{};
  std::uint64_t last_began = 0;   // the start of the latest run
  std::uint64_t last_good = 0;    // the start of the latest run that has succeeded
  std::uint64_t failed_since = 0; // the start of the first run that has failed after that
  std::string failure{};          // the reason of the latest such run; empty without one
  std::uint64_t open_runs = 0;    // that have begun and not ended
};

class backup_history {
public:
  /// Beyond this number the oldest record goes, and a failure only if all others are failures too.
  static constexpr std::size_t max_records = 32;
  /// Longer directories, names and reasons are cut.
  static constexpr std::size_t max_text_bytes = 1024;
  static constexpr std::size_t max_file_bytes = 1 << 20;

  /// Reads the text of `encode`. A run that was open then counts as interrupted.
  static result<backup_history> decode(std::string_view text);
  std::string encode() const;

  /// Opens a run. Exactly one of the next three functions closes it.
  void begin(const backup_scope& scope, std::uint64_t began);
  /// Ends the failures of all scopes that `scope` covers. Directories whose paths differ only in a
  /// date belong to one schedule, so it also drops the records of those streams for other dates.
  void succeed(const backup_scope& scope, std::uint64_t began);
  void fail(const backup_scope& scope, std::uint64_t began, std::string_view reason);
  /// Fails a run that has ended without a result.
  void interrupt(const backup_scope& scope, std::uint64_t began);
  /// Drops the records that `scope` covers, and returns their number.
  std::size_t forget(const backup_scope& scope);

  /// Ordered by their latest run, the oldest first.
  const std::vector<backup_record>& records() const { return records_; }

private:
  /// Finds or makes the scope's record, and moves it to the end.
  backup_record& touch(const backup_scope& scope, std::uint64_t began);
  backup_record& close_run(const backup_scope& scope, std::uint64_t began);

  std::vector<backup_record> records_;
};

} // namespace troupe::storage
