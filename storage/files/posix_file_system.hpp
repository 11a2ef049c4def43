// The real disk. Folders are made with mode 0700 and files with 0600: messages are nobody else's.
//
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/files/file_system.hpp"
#include "storage/files/read_cache.hpp"
#include "storage/files/sync_round.hpp"
#include "storage/files/zeros_ahead.hpp"

namespace troupe::storage {

enum class file_access : uint8_t { read_write, read_only };

/// For a file system that refuses RWF_NOWAIT.
struct blind_reads {
  std::atomic<bool> are_needed{false};
  read_cache cache;
};

/// Gets the descriptor of a file that nobody needs any more, and closes it by dropping the value.
/// Any thread calls it.
using file_closer = std::function<void(std::shared_ptr<void>)>;

class posix_file_system final : public file_system {
public:
  /// How open() and lock() open their files. Readers share a lock.
  explicit posix_file_system(file_access access = file_access::read_write) : access_(access) {}

  result<std::shared_ptr<file>> create(const std::string& path) override;
  result<std::shared_ptr<file>> open(const std::string& path) override;
  result<std::shared_ptr<file>> open_cached(const std::string& path) override;
  result<void> rename(const std::string& from, const std::string& to) override;
  result<void> link(const std::string& from, const std::string& to) override;
  result<void> remove(const std::string& path) override;
  result<std::vector<directory_entry>> list(const std::string& directory) override;
  result<void> make_directory(const std::string& path) override;
  result<void> sync_directory(const std::string& path) override;
  result<std::shared_ptr<void>> lock(const std::string& path) override;
  uint64_t free_bytes(const std::string& directory) override;
  std::vector<result<void>> sync_all(std::span<file* const> all) override {
    return sync_side_by_side(all, sync_helper_);
  }
  uint64_t grant_zeros(uint64_t wanted) override;

  /// Before the first use: gives `sync_all` more threads.
  void set_sync_helper(sync_helper helper) { sync_helper_ = std::move(helper); }
  /// Before the first use, for a disk that syncs no faster after zeros.
  void refuse_zeros() { gains_by_zeros_ = false; }
  /// Before the first use: lets another thread make the calls to close(2), which may wait.
  void set_closer(file_closer closer) {
    closer_ = std::make_shared<const file_closer>(std::move(closer));
  }
  /// Before the first call of open_cached(): lets it succeed if the folder is on a local file
  /// system. Others ask their server at each open(2), whatever is cached.
  void allow_cached_opens(const std::string& directory);
  /// False once the system has refused that: new names may then be lost in a power cut.
  bool syncs_directories() const { return syncs_directories_; }

private:
  file_access access_;
  std::shared_ptr<blind_reads> blind_ = std::make_shared<blind_reads>();
  std::shared_ptr<const file_closer> closer_;
  sync_helper sync_helper_;
  zeros_budget zeros_;
  bool is_local_ = false, gains_by_zeros_ = true;
  std::atomic<bool> syncs_directories_{true};
};

/// The disk below a folder that other users may change at any time. It follows no symbolic link
/// there, and `create` replaces a name instead of emptying its file, which may have other names.
class linkless_file_system final : public file_system {
public:
  /// `folder` is a descriptor of `top`, and must outlive this. All paths begin with `top`.
  linkless_file_system(int folder, std::string top) : folder_(folder), top_(std::move(top)) {}

  result<std::shared_ptr<file>> create(const std::string& path) override;
  result<std::shared_ptr<file>> open(const std::string& path) override;
  result<void> rename(const std::string& from, const std::string& to) override;
  result<void> remove(const std::string& path) override;
  result<std::vector<directory_entry>> list(const std::string& directory) override;
  result<void> make_directory(const std::string& path) override;
  result<void> sync_directory(const std::string& path) override;
  result<std::shared_ptr<void>> lock(const std::string& path) override;

private:
  std::vector<std::string> names_below(const std::string& path) const;
  /// Returns what `call` returns for the descriptor of the path's folder and its last name, or -1
  /// with errno if that folder cannot be reached.
  int in_folder_of(const std::string& path, const std::function<int(int, const char*)>& call) const;
  /// Returns a descriptor, or -1 with errno.
  int open_below(const std::string& path, int flags) const;

  const int folder_;
  const std::string top_;
  const std::shared_ptr<blind_reads> blind_ = std::make_shared<blind_reads>();
};

} // namespace troupe::storage
