// Gives the files that root writes into a store_dir to the user whose folder that is: the service
// runs as that user and has to open them.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>

#include "protocol/result.hpp"

namespace troupe {

/// Gives `name` in the folder `parent`, and all inside it, to the user as far as it belongs to
/// root. Follows no link, and skips files with several names. Returns 0 or an errno.
int give_root_files(int parent, const char* name, uid_t user, gid_t group);

/// Returns `path`, or the nearest folder above it if it is missing.
std::filesystem::path nearest_existing_folder(std::filesystem::path path);

class store_owner {
public:
  /// Before anything is written. The owner of a missing folder is that of the nearest one above it.
  explicit store_owner(const std::string& store_dir);

  /// Does nothing unless root runs the process and another user is the owner. Changes only root's
  /// files, and follows no link: the owner may have placed one.
  result<void> hand_over() const;

private:
  std::string top_; // the store's own folder, or the highest one that is missing
  uid_t user_ = 0;
  gid_t group_ = 0;
};

} // namespace troupe
