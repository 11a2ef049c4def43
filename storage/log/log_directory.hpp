// The folder of the node's log: its parts by number, its drafts, the files `members` and `key`, and
// the marks of damage.
//
// A mark `<name>.damaged` is made before a start changes a damaged log, and removed once all groups
// are durably in doubt. So no crash in between hides the damage, and a marked file goes to the
// quarantine instead of being removed. If the file is missing, its mark goes there: each damage
// leaves a file in the quarantine.
//
// Thread: one at a time. Errors name the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"
#include "storage/log/log_format.hpp"
#include "storage/log/log_part.hpp"
#include "storage/volume_gauge.hpp"

namespace troupe::storage {

struct log_options {
  std::string directory;  // created if missing
  std::string quarantine; // the same
  store_keys keys{};
  bool must_exist = false; // the store has had a log: a missing one is damage
  size_t part_bytes = size_t{32} << 20;
  size_t parts_kept = 8;
  /// Fewer bytes of a draft go whole into the frame too, which saves the draft's sync.
  size_t min_thin_bytes = size_t{128} << 10;
  /// Hears of damage that a read finds, on the thread of the read.
  std::function<void(const std::string& finding)> on_damage{};
  /// The log keeps it up to date, and while it is short retires all parts that it can.
  std::shared_ptr<volume_gauge> volume{};
  /// In each tick of a full log; may free space.
  std::function<void()> on_full{};
};

class log_directory {
public:
  static constexpr const char *members_name = "members", *key_name = "key";
  static constexpr std::string_view quarantine_prefix = "log-";
  static std::string part_name(uint64_t number) { return std::to_string(number) + ".log"; }
  static std::string draft_name(uint64_t salt) { return std::to_string(salt) + ".draft"; }

  log_directory(file_system& files, log_options options);

  file_system& files() const { return files_; }
  const log_options& options() const { return options_; }
  std::string path_of(const std::string& name) const { return options_.directory + "/" + name; }

  /// First. Makes the names durable, and returns the numbers of the parts in ascending order.
  result<std::vector<uint64_t>> open();
  /// Returns the salts of the drafts that `open` has found.
  const std::vector<uint64_t>& found_drafts() const { return found_drafts_; }
  /// Salt and end are left to the caller.
  result<log_part> open_part(uint64_t number) const;
  /// With a number above all others.
  result<log_part> create_part();
  /// Removes the file, or moves it to the quarantine if it is marked. Durable after sync().
  result<void> discard(const std::string& name);
  result<void> sync() { return files_.sync_directory(options_.directory); }

  /// Errors: `not_found`, `malformed`, `unsupported` for a newer format, and those of the disk.
  result<log_format::members_by_group> read_members() const;
  result<void> write_members(const log_format::members_by_group& all);
  /// The same, and `unauthorized` if no configured key fits.
  result<log_key> read_key() const;
  /// Draws a key if the options want one, and stores it under the configured key.
  result<void> update_key(log_key& own);

  bool has_marks() const { return !marked_.empty(); }
  result<void> mark(const std::set<std::string>& names);
  result<void> clear_marks();
  /// Any thread. For a part that stays in use: puts a mark into the quarantine, if the disk allows,
  /// and calls `on_damage`.
  void report_damage(uint64_t part, const std::string& finding) const;

  /// For the server's log.
  std::vector<std::string> notes;
  /// The parts may have records of format 2, which `write_members` states.
  bool has_drafts = false;

private:
  error about(const std::string& name, const error& what) const;
  std::string quarantine_path(uint64_t id, const std::string& name) const;
  result<void> quarantine(const std::string& name);

  file_system& files_;
  log_options options_;
  std::set<std::string> marked_, quarantined_;
  std::vector<uint64_t> found_drafts_;
  uint64_t highest_part_ = 0;
};

} // namespace troupe::storage
