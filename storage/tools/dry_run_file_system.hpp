// Reads another file system and drops all changes, so that a recovery can run without effect.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/files/file_system.hpp"

namespace troupe::storage {

class dry_run_file_system final : public file_system {
public:
  explicit dry_run_file_system(file_system& real) : real_(real) {}

  result<std::shared_ptr<file>> create(const std::string&) override { return wrap(nullptr); }
  result<std::shared_ptr<file>> open(const std::string& path) override {
    auto opened = real_.open(path);
    return opened ? wrap(*opened) : opened;
  }
  result<std::vector<directory_entry>> list(const std::string& path) override {
    return real_.list(path);
  }
  result<std::shared_ptr<void>> lock(const std::string& path) override { return real_.lock(path); }
  result<void> rename(const std::string&, const std::string&) override { return {}; }
  result<void> remove(const std::string&) override { return {}; }
  result<void> make_directory(const std::string&) override { return {}; }
  result<void> sync_directory(const std::string&) override { return {}; }

private:
  struct unchanged_file final : file {
    std::shared_ptr<file> real; // null: empty

    /// Tools may always wait.
    result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode) override {
      return real ? real->read_at(to, size, offset, wait_mode::may_wait) : size_t{0};
    }
    result<uint64_t> size() override { return real ? real->size() : uint64_t{0}; }
    result<void> write_at(std::span<const iovec>, uint64_t) override { return {}; }
    result<void> sync_data() override { return {}; }
    result<void> allocate(uint64_t, uint64_t) override { return {}; }
    result<void> truncate(uint64_t) override { return {}; }
  };

  static std::shared_ptr<file> wrap(std::shared_ptr<file> real) {
    auto made = std::make_shared<unchanged_file>();
    made->real = std::move(real);
    return made;
  }

  file_system& real_;
};

} // namespace troupe::storage
