// Files in memory: the medium of memory streams, and a quick disk for tests.
//
// Nothing is lost by a missing sync. Memory is taken as data come, not by allocate(), and returned
// when the last user of a removed file lets go. Any thread.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "storage/files/file_system.hpp"

namespace troupe::storage {

class memory_file;

class memory_file_system final : public file_system {
public:
  memory_file_system();
  ~memory_file_system() override;

  result<std::shared_ptr<file>> create(const std::string& path) override;
  result<std::shared_ptr<file>> open(const std::string& path) override;
  result<void> rename(const std::string& from, const std::string& to) override;
  result<void> remove(const std::string& path) override;
  result<std::vector<directory_entry>> list(const std::string& directory) override;
  result<void> make_directory(const std::string& path) override;
  result<void> sync_directory(const std::string& path) override;
  result<std::shared_ptr<void>> lock(const std::string& path) override;

  /// What the files hold.
  size_t bytes() const;

private:
  struct node {
    std::shared_ptr<memory_file> content; // null for a folder
    std::weak_ptr<void> lock;
  };
  using tree = std::map<std::string, node>;

  bool has_inner(const std::string& path) const;

  mutable std::mutex mutex_;
  tree nodes_;
};

} // namespace troupe::storage
