// The file of one part of a backup. Its entry in the manifest fits no other file: a plain one has a
// sum there, and an encrypted one the salt of its own key.
//
// The reader is safe on any bytes. Waits for the disk; one thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "storage/backup/backup_set.hpp"
#include "storage/backup/packed_archive.hpp"
#include "storage/tools/content_hash.hpp"

namespace troupe::storage {

class part_file_writer {
public:
  /// Replaces the part's file, and fills in its `bytes`, `sum` and `salt`.
  part_file_writer(const backup_set& set, backup_part& part);

  result<void> add(std::string_view packed);
  /// The file's content is durable when it returns.
  result<void> finish();

private:
  result<void> write_block();

  content_hash sum_;
  backup_part& part_;
  result<std::shared_ptr<file>> file_;
  data_key_ptr key_;
  std::string block_;
};

/// Fails before the last bytes of a file that differs from the one that was written.
packed_archive::byte_source bytes_of(const backup_set& set, const backup_part& part);

} // namespace troupe::storage
