// A cold store in a folder, for `file://`. Each object is a file.
//
// put() writes a hidden file beside the object and renames it. remove() also deletes a hidden file
// that a crash has left; the stream knows its name, since it announces each upload.
#pragma once

#include <string>
#include <utility>

#include "storage/cold/blob_store.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

class folder_store final : public blob_store {
public:
  /// `files` outlives the store. The first put creates `top`. A put outside of the folder
  /// `witness` fails unless that has an entry, so no object lands below an unmounted share.
  folder_store(file_system& files, std::string top, std::string witness = {})
      : files_(files), top_(std::move(top)), witness_(std::move(witness)) {}

  result<void> put(const std::string& name, std::string_view bytes) override;
  result<std::string> read(const std::string& name, uint64_t offset, size_t size) override;
  result<blob_removal> remove(const std::string& name) override;
  result<std::vector<blob_entry>> list(const std::string& folder) override;

private:
  result<void> write_checked(const std::string& path, std::string_view bytes);

  result<void> check_mounted(const std::string& name);

  file_system& files_;
  const std::string top_, witness_;
};

} // namespace troupe::storage
