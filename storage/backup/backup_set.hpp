// The directory of `troupe backup`: a folder for each run, with a manifest of all streams as they
// were then. docs/internals/storage-format.md has the format.
//
// A run only adds files, and its manifest comes last. No name that a user chose becomes a path.
// Waits for the disk; one thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// One archive. All but a stream's first begin with the last message of the one before.
struct backup_part {
  std::uint64_t run = 0, number = 0; // its file
  std::uint64_t bytes = 0;
  std::uint64_t from = 0;            // earlier messages are in earlier parts
  std::uint64_t first = 0, last = 0; // of its messages; 0: it has none
  std::string sum{}, salt{};         // see part_file.hpp; the first release wrote neither
};

struct saved_stream {
  std::string account, name;
  std::string config; // JSON
  std::int64_t created = 0;
  std::uint64_t messages = 0, last_seq = 0, consumers = 0;
  /// The newest message that any run has saved.
  std::uint64_t anchor = 0;
  std::int64_t anchor_time = 0;
  std::vector<backup_part> parts{}; // at least one; the last has the state
  /// A saved mirror or source may have read up to here, so the restored stream goes on behind it.
  std::uint64_t skip_to = 0;
};

/// The manifest has it as an earlier run saved it, or not at all.
struct unsaved_stream {
  std::string account, name; // no name: all of the account
};

struct backup_manifest {
  std::uint64_t format = 1;
  std::string time;
  std::vector<saved_stream> streams;
  std::vector<unsaved_stream> failed;
  bool is_partial = false; // the operator chose an account or a stream

  /// An empty run does not count: the server may have lost its store.
  bool is_complete() const { return !is_partial && failed.empty() && !streams.empty(); }
};

class backup_set {
public:
  /// `key`: from read_backup_key(); empty: the directory is not encrypted.
  backup_set(file_system& files, std::string directory, std::string key = {})
      : files_(files), directory_(std::move(directory)), key_(std::move(key)) {}

  file_system& files() const { return files_; }
  const std::string& directory() const { return directory_; }
  std::string folder_of(std::uint64_t run) const;
  std::string manifest_of(std::uint64_t run) const { return folder_of(run) + "/manifest.json"; }
  std::string path_of(const backup_part& part) const;
  const char* part_suffix() const { return is_encrypted() ? ".sealed" : ".s2"; }

  /// Returns whether an entry of the directory with this name is the lock or a run.
  static bool is_own_entry(std::string_view name);

  bool is_encrypted() const { return !key_.empty(); }
  /// nullptr without encryption.
  data_key_ptr key_for(const std::string& salt) const;

  /// The newest first. Refuses a directory with other files and no run.
  result<std::vector<std::uint64_t>> run_folders() const;
  /// False for one that was interrupted or freed.
  result<bool> has_ended(std::uint64_t run) const;
  /// The last run that has ended; 0: none.
  result<std::uint64_t> last_run() const;
  /// `unauthorized`: the key is missing, wrong or not wanted.
  result<backup_manifest> read(std::uint64_t run) const;
  /// Keeps others from freeing a run that has ended. Read-only file systems share the hold.
  result<std::shared_ptr<void>> hold(std::uint64_t run) const {
    return files_.lock(manifest_of(run));
  }

  /// Makes the directory, and keeps other backups out of it.
  result<std::shared_ptr<void>> lock() const;
  /// Removes what an interrupted run of that number has left.
  result<void> begin(std::uint64_t run) const;
  /// Reads the manifest again.
  result<void> commit(std::uint64_t run, const backup_manifest& manifest) const;
  /// Removes the last run, which has failed; its manifest goes first.
  result<void> discard(std::uint64_t run) const;

private:
  /// The text of the manifest, decrypted.
  result<std::string> read_text(std::uint64_t run) const;

  file_system& files_;
  std::string directory_, key_;
};

} // namespace troupe::storage
