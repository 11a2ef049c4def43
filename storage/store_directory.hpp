// The folder of all streams of a server: <store_dir>/troupe.
//
//   store.meta             format and identity of the store
//   lock                   held while the store is open
//   streams/<id>/meta      account, name, configuration and creation time of a stream
//   streams/<id>/          its segments
//   journal/               small writes that their files may not have yet
//   log/, catalog          of a node in a JetStream cluster; not touched here
//   quarantine/            what is damaged or unknown, moved here and never deleted
//
// Waits for the disk; not for reactors. One thread at a time for each stream, and for the identity.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/meta_format.hpp"

namespace troupe::storage {

class store_directory {
public:
  /// Creates what is missing. `unavailable` if another process has the store open, `unsupported` if
  /// its format or level is newer than this release knows; the text says which. `unauthorized` if a
  /// stream needs another key: then nothing has changed. With a key, plain streams get one of their
  /// own, and are encrypted when they are opened.
  static result<std::unique_ptr<store_directory>>
  open(file_system& files, const std::string& store_dir, store_keys keys = {});

  /// The streams that were there at open().
  const std::vector<stream_meta>& streams() const { return streams_; }
  /// What open() moved to the quarantine, and why: for the log.
  const std::vector<std::string>& notes() const { return notes_; }

  /// None in a new store, and after damage to store.meta.
  store_identity identity() const {
    const std::lock_guard lock(identity_mutex_);
    return meta_.identity;
  }
  /// Durable when it returns.
  result<void> set_identity(store_identity identity);

  /// Chooses the id. Durable when it returns. Names are not compared.
  result<stream_meta> create(std::string account, std::string name, std::string config,
                             int64_t created);
  /// The same with the given id, and a new key. `unavailable` if its folder exists.
  result<stream_meta> create(stream_meta wanted);
  /// Replaces the stored one with that id.
  result<void> update(const stream_meta& meta);
  /// After a crash the stream is there with all its files, or not at all.
  result<void> remove(uint64_t id);
  /// For a stream that cannot be opened: moves it away as it is. Returns a line for the log.
  result<std::string> quarantine(uint64_t id, std::string_view reason);

  /// For the journal.
  const std::string& path() const { return path_; }
  /// For store_options::directory.
  std::string directory_of(uint64_t id) const;

private:
  store_directory(file_system& files, std::string path) : files_(files), path_(std::move(path)) {}

  result<void> prepare();
  result<void> check_store_meta();
  result<void> check_streams() const;
  result<void> apply_keys();
  data_key_ptr new_key() const;
  result<void> read_streams();
  result<void> read_stream(const directory_entry& entry);
  result<std::string> move_to_quarantine(const std::string& path, std::string_view reason);
  result<void> put_away(const std::string& path, std::string_view reason);

  file_system& files_;
  std::string path_;
  store_keys keys_;
  mutable std::mutex identity_mutex_;
  store_meta meta_;
  std::shared_ptr<void> lock_;
  std::vector<stream_meta> streams_;
  std::vector<std::string> notes_;
};

} // namespace troupe::storage
