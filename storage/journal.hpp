// Makes small writes to many files durable with one sync: a redo log of "these bytes belong at this
// offset of this file". The files themselves are synced later, a few per group commit.
//
// The store is correct without it. If the journal cannot be written, jobs sync their own files.
//
// Belongs to the thread that runs the jobs. Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/files/shared_file.hpp"

namespace troupe::storage {

enum class replay_reach : uint8_t {
  entries,
  to_end_of_files, // a failed sync has also dropped what was written behind them
};

/// Writes what the journal under `root` holds to its files, syncs them and removes the journal.
/// Comes before any stream is opened. Returns the number of writes that the files had lost.
result<size_t> replay_journal(file_system& files, const std::string& root,
                              replay_reach reach = replay_reach::entries);

class journal {
public:
  static constexpr uint64_t usual_file_bytes = 32 << 20;

  /// For the files under `root`, after replay_journal().
  journal(file_system& files, std::string root, uint64_t file_bytes = usual_file_bytes)
      : files_(files), root_(std::move(root)), file_bytes_(file_bytes) {}

  /// Between write() and sync() of a group commit: a file that is about to be synced.
  void offer(shared_file& target);
  /// Makes the offered files durable, if that saves a sync.
  void commit();
  /// Syncs all files that rely on the journal, then removes it.
  result<void> clear();
  /// A step towards that: syncs up to `files` of them. True if there is more to do.
  bool retire_some(size_t files);
  bool is_empty() const { return current_.log.path.empty() && previous_.log.path.empty(); }
  /// A sync has failed, after which Linux takes the pages for written. The journal writes its bytes
  /// to their files again before it drops them.
  void distrust_files() { is_distrusted_ = !is_empty(); }
  bool is_distrusted() const { return is_distrusted_; }
  /// Leaves the journal as it is for the next start, after an exception in one of its calls.
  void give_up(const std::string& why) {
    offered_.clear();
    (void)noted(error{errc::io_failed, why});
  }
  /// The last failure that nobody has been told of, for the log.
  std::optional<error> take_failure() { return std::exchange(failure_, std::nullopt); }
  /// clear() if it has bytes of a file in this directory.
  result<void> forget(const std::string& directory);

private:
  /// What a part has of one file, since that file's last sync by the journal.
  struct covered_file {
    /// Expires when the file is closed. The system may then forget a failed write-back together
    /// with the bytes, so the ranges have to be read back.
    std::weak_ptr<file> handle;
    uint32_t identity = 0;
    std::vector<summed_range> ranges;
  };
  /// One file of the journal.
  struct part {
    shared_file log;
    uint64_t salt = 0;
    std::map<std::string, covered_file> covered; // all files that it has bytes of
    std::vector<std::string> unsynced;           // those that still rely on it
  };

  result<void> begin_part();
  result<void> add_entry(shared_file& target);
  result<void> write_offered();
  /// Syncs files until `left` rely on the part; with none left it is removed.
  result<void> retire(part& full, size_t left);
  /// Syncs the last `count` of those files side by side, or fewer if descriptors are short.
  result<void> sync_last(part& full, size_t count);
  static result<void> read_back(const std::string& path, file& in, const covered_file& covered);
  result<void> replay();
  result<void> noted(result<void> how);

  file_system& files_;
  std::string root_;
  uint64_t file_bytes_;
  uint64_t number_ = 0;
  part current_, previous_;
  std::vector<shared_file*> offered_;
  std::string entries_;
  result<void> health_; // after an I/O error the journal stays as it is, for the next start
  bool is_distrusted_ = false;
  std::optional<error> failure_;
};

} // namespace troupe::storage
