// The streams of nats-server that a store has taken: an empty file for each in `imported/`, whose
// name has hashes only, so that an encrypted store gives nothing away.
//
// Waits for the disk. The caller holds the store's lock.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/import/go_folder.hpp"
#include "storage/store_directory.hpp"

namespace troupe::storage {

class import_record {
public:
  static result<import_record> read(file_system& files, const store_directory& store);

  /// The stream was imported at some time.
  bool has_stream(const go_folder& folder, const go_mark& mark) const;
  /// It was imported with the last record that it has now.
  bool has_mark(const go_folder& folder, const go_mark& mark) const;
  /// `content`: a hash of all that was taken, and of the id of the stream that got it.
  bool has(const go_folder& folder, const go_mark& mark, std::string_view content) const;
  /// Durable when it returns.
  result<void> add(const go_folder& folder, const go_mark& mark, std::string_view content);

private:
  import_record(file_system& files, std::string path) : files_(&files), path_(std::move(path)) {}

  bool has_prefix(const std::string& prefix) const;

  file_system* files_;
  std::string path_;
  std::set<std::string> names_;
};

/// The streams in `root`, the folder `jetstream` of nats-server, that were not imported into the
/// store, or have got messages since. One that is encrypted or unreadable counts as imported if the
/// store has a stream of its name. Reads two small pieces of each stream.
result<std::vector<go_folder>> find_unimported_streams(file_system& files, const std::string& root,
                                                       const store_directory& store);

} // namespace troupe::storage
