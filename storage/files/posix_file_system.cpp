#include "storage/files/posix_file_system.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/system_error.hpp"
#include "storage/files/direct_tail.hpp"
#include "storage/files/sync_meter.hpp"
#include "storage/files/thread_progress.hpp"

namespace troupe::storage {
namespace {

errc code_of(int number) {
  switch (number) {
  case ENOSPC:
  case EDQUOT:
  case EFBIG:
    return errc::limit_exceeded;
  case EIO:
    return errc::io_failed;
  case ENOENT:
    return errc::not_found;
  default:
    return errc::unavailable;
  }
}

error failure(std::string_view what, const std::string& path, int number = errno) {
  return {code_of(number), std::string{what} + " " + path + ": " + system_error_text(number)};
}

/// Repeats a call that a signal has interrupted.
template <class F>
auto uninterrupted(F&& call) {
  auto done = call();
  while (done == -1 && errno == EINTR)
    done = call();
  note_progress();
  return done;
}

struct descriptor {
  explicit descriptor(int number) : fd(number) {}
  ~descriptor() {
    if (fd >= 0) ::close(fd);
  }
  descriptor(const descriptor&) = delete;
  descriptor& operator=(const descriptor&) = delete;
  int fd;
};

/// The disk gets each such part of a file as soon as it is written, while the next one is copied.
constexpr uint64_t write_back_bytes = 256 << 10;

/// Writes the front of `pieces`, at most `most` bytes.
ssize_t write_front(int fd, std::span<iovec> pieces, uint64_t offset, size_t most) {
  size_t count = 0, bytes = 0;
  while (count < std::min<size_t>(pieces.size(), IOV_MAX) && bytes < most)
    bytes += pieces[count++].iov_len;
  const size_t beyond = bytes - std::min(bytes, most);
  pieces[count - 1].iov_len -= beyond;
  const ssize_t written = uninterrupted([&] {
    return ::pwritev(fd, pieces.data(), static_cast<int>(count), static_cast<off_t>(offset));
  });
  pieces[count - 1].iov_len += beyond;
  return written;
}

class posix_file final : public file {
public:
  posix_file(int fd, std::string path, std::shared_ptr<blind_reads> blind,
             std::shared_ptr<const file_closer> closer)
      : own_(fd), path_(std::move(path)), blind_(std::move(blind)), closer_(std::move(closer)) {}
  ~posix_file() override {
    if (!closer_) return;
    try {
      auto passed = std::make_shared<descriptor>(own_.fd);
      own_.fd = -1;
      (*closer_)(std::move(passed));
    } catch (const std::exception&) { // NOLINT(bugprone-empty-catch): it is closed here then
    }
  }
  posix_file(const posix_file&) = delete;
  posix_file& operator=(const posix_file&) = delete;

  result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode mode) override {
    // A miss at a closed file has not shown whether the file system refuses RWF_NOWAIT.
    if (mode == wait_mode::prefetch && size > 0 && !blind_->are_needed)
      static_cast<void>(read(to, 1, offset, wait_mode::no_wait));
    if (mode == wait_mode::may_wait || !blind_->are_needed) return read(to, size, offset, mode);
    if (mode == wait_mode::prefetch)
      return blind_->cache.fetch(id(), to, size, offset, [&](char* into, size_t bytes) {
        return read(into, bytes, offset, mode);
      });
    if (const size_t got = blind_->cache.copy(id(), to, size, offset); got > 0) return got;
    const auto end = this->size();
    if (end && offset >= *end) return size_t{0};
    return error{errc::unavailable, "would wait"};
  }

  result<void> write_at(std::span<const iovec> pieces, uint64_t offset) override {
    if (direct_) direct_->on_write(offset);
    std::vector<iovec> rest(pieces.begin(), pieces.end());
    for (size_t first = 0; first < rest.size();) {
      const ssize_t n = write_front(own_.fd, std::span{rest}.subspan(first), offset,
                                    write_back_bytes - offset % write_back_bytes);
      if (n < 0) return failure("writing", path_);
      on_change(offset, offset + static_cast<uint64_t>(n));
      offset += static_cast<uint64_t>(n);
      // It does not wait, and so leaves an error of the disk to the next sync.
      if (n > 0 && offset % write_back_bytes == 0)
        ::sync_file_range(own_.fd, static_cast<off_t>(offset - write_back_bytes), write_back_bytes,
                          SYNC_FILE_RANGE_WRITE);
      auto left = static_cast<size_t>(n);
      while (first < rest.size() && left >= rest[first].iov_len)
        left -= rest[first++].iov_len;
      if (left > 0) {
        rest[first].iov_base = static_cast<char*>(rest[first].iov_base) + left;
        rest[first].iov_len -= left;
      }
    }
    return {};
  }

  result<void> sync_data() override {
    const timed_sync timed;
    return flush();
  }

  void begin_sync() override { ::sync_file_range(own_.fd, 0, 0, SYNC_FILE_RANGE_WRITE); }

  result<void> append_durably(std::span<const iovec> pieces, uint64_t offset) override {
    size_t bytes = 0;
    for (const iovec& piece : pieces)
      bytes += piece.iov_len;
    if (!direct_) direct_ = std::make_unique<direct_tail>(*this, path_);
    // Each change between the two ways costs a read or the eviction of cached pages.
    constexpr unsigned many_in_a_row = 8;
    if (std::exchange(appended_end_, offset + bytes) != offset) appends_in_a_row_ = 0;
    if ((++appends_in_a_row_ < many_in_a_row && bytes < write_back_bytes) || !direct_->is_usable())
      return file::append_durably(pieces, offset);
    const timed_sync timed;
    if (direct_->append(pieces, bytes, offset)) on_change(offset, offset + bytes);
    else if (direct_->has_failed()) return failure("writing", path_, EIO);
    else if (auto done = write_at(pieces, offset); !done) return done;
    const auto synced = flush();
    return synced ? synced : error{errc::io_failed, synced.error().context};
  }

  result<void> allocate(uint64_t offset, uint64_t size) override {
    const int done = uninterrupted([&] {
      return ::fallocate(own_.fd, 0, static_cast<off_t>(offset), static_cast<off_t>(size));
    });
    // Some file systems cannot: then a full disk shows when the data are written.
    if (done != 0 && errno != EOPNOTSUPP && errno != ENOSYS && errno != EINVAL)
      return failure("allocating space for", path_);
    return {};
  }

  bool has_reserved(uint64_t size) override {
    struct statfs volume{};
    struct stat about{};
    return ::fstatfs(own_.fd, &volume) == 0
           && (volume.f_type == EXT4_SUPER_MAGIC || volume.f_type == XFS_SUPER_MAGIC)
           && ::fstat(own_.fd, &about) == 0
           && std::cmp_greater_equal(std::min(about.st_size, about.st_blocks * S_BLKSIZE), size);
  }

  bool is_linked() override {
    struct stat about{};
    return ::fstat(own_.fd, &about) != 0 || about.st_nlink > 1;
  }

  result<void> truncate(uint64_t size) override {
    direct_ = nullptr;
    if (uninterrupted([&] { return ::ftruncate(own_.fd, static_cast<off_t>(size)); }) != 0)
      return failure("truncating", path_);
    on_change(size, UINT64_MAX);
    return {};
  }

  result<uint64_t> size() override {
    struct stat about{};
    if (::fstat(own_.fd, &about) != 0) return failure("looking at", path_);
    return static_cast<uint64_t>(about.st_size);
  }

  void on_change(uint64_t from, uint64_t to) {
    if (blind_->are_needed) blind_->cache.forget(id(), from, to);
  }

private:
  result<void> flush() {
    if (uninterrupted([&] { return ::fdatasync(own_.fd); }) != 0) return failure("syncing", path_);
    return {};
  }

  read_cache::file_id id() {
    std::call_once(has_id_, [this] {
      struct stat about{};
      ::fstat(own_.fd, &about);
      id_ = {about.st_dev, about.st_ino};
    });
    return id_;
  }

  bool is_in_memory() const {
    struct statfs about{};
    return ::fstatfs(own_.fd, &about) == 0
           && (about.f_type == TMPFS_MAGIC || about.f_type == RAMFS_MAGIC);
  }

  result<size_t> read(char* to, size_t size, uint64_t offset, wait_mode mode) {
    size_t got = 0;
    while (got < size) {
      const iovec piece{to + got, size - got};
      const ssize_t n = read_once(piece, offset + got, mode);
      if (n == 0) break;
      if (n > 0) {
        got += static_cast<size_t>(n);
      } else if (errno == EAGAIN) {
        if (got == 0) return error{errc::unavailable, "would wait"};
        break;
      } else {
        return failure("reading", path_);
      }
    }
    return got;
  }

  ssize_t read_once(const iovec& piece, uint64_t offset, wait_mode mode) {
    const auto at = static_cast<off_t>(offset);
    if (mode == wait_mode::no_wait && !never_waits_) {
      const ssize_t n =
          uninterrupted([&] { return ::preadv2(own_.fd, &piece, 1, at, RWF_NOWAIT); });
      if (n >= 0 || errno != EOPNOTSUPP) return n;
      never_waits_ = is_in_memory();
      if (!never_waits_) {
        blind_->are_needed = true;
        errno = EAGAIN;
        return -1;
      }
    }
    return uninterrupted([&] { return ::preadv(own_.fd, &piece, 1, at); });
  }

  descriptor own_;
  std::string path_;
  std::shared_ptr<blind_reads> blind_;
  std::shared_ptr<const file_closer> closer_;
  std::unique_ptr<direct_tail> direct_;
  uint64_t appended_end_ = 0, appends_in_a_row_ = 0;
  std::atomic<bool> never_waits_{false};
  std::once_flag has_id_;
  read_cache::file_id id_;
};

/// `fd` is the result of open(2) with `flags`.
result<std::shared_ptr<file>> adopt_file(int fd, const std::string& path, int flags,
                                         const std::shared_ptr<blind_reads>& blind,
                                         const std::shared_ptr<const file_closer>& closer) {
  if (fd < 0) return failure((flags & O_CREAT) != 0 ? "creating" : "opening", path);
  auto opened = std::make_shared<posix_file>(fd, path, blind, closer);
  if ((flags & O_CREAT) != 0) opened->on_change(0, UINT64_MAX); // inodes are used again
  return std::shared_ptr<file>{std::move(opened)};
}

result<std::shared_ptr<file>> open_file(const std::string& path, int flags,
                                        const std::shared_ptr<blind_reads>& blind,
                                        const std::shared_ptr<const file_closer>& closer) {
  const int fd = uninterrupted([&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0600); });
  return adopt_file(fd, path, flags, blind, closer);
}

result<std::vector<directory_entry>> list_and_close(DIR* opened, const std::string& directory) {
  if (opened == nullptr) return failure("listing", directory);
  const std::unique_ptr<DIR, int (*)(DIR*)> closer{opened, &::closedir};
  std::vector<directory_entry> entries;
  errno = 0;
  while (const dirent* entry = ::readdir(opened)) {
    const std::string name = entry->d_name;
    if (name == "." || name == "..") continue;
    struct stat about{};
    const bool known = ::fstatat(::dirfd(opened), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) == 0;
    note_progress();
    entries.push_back({name, known && S_ISDIR(about.st_mode)});
    errno = 0;
  }
  if (errno != 0) return failure("listing", directory);
  std::sort(entries.begin(), entries.end(),
            [](const directory_entry& a, const directory_entry& b) { return a.name < b.name; });
  return entries;
}

/// `fd` is the result of open(2). Returns whether the file system syncs folders.
result<bool> sync_and_close(int fd, const std::string& path) {
  const descriptor opened{fd};
  if (fd < 0) return failure("opening", path);
  if (uninterrupted([&] { return ::fsync(fd); }) == 0) return true;
  if (errno != EINVAL) return failure("syncing", path);
  return false;
}

/// `fd` is the result of open(2), and `kind` an operation of flock(2).
result<std::shared_ptr<void>> lock_opened(int fd, const std::string& path, int kind) {
  if (fd < 0) return failure("opening", path);
  auto held = std::make_shared<descriptor>(fd);
  if (uninterrupted([&] { return ::flock(fd, kind | LOCK_NB); }) == 0)
    return std::shared_ptr<void>{std::move(held)};
  if (errno == EWOULDBLOCK)
    return error{errc::unavailable, path + " is locked: another process uses this folder"};
  return failure("locking", path);
}

} // namespace

result<std::shared_ptr<file>> posix_file_system::create(const std::string& path) {
  return open_file(path, O_RDWR | O_CREAT | O_TRUNC, blind_, closer_);
}

result<std::shared_ptr<file>> posix_file_system::open(const std::string& path) {
  return open_file(path, access_ == file_access::read_only ? O_RDONLY : O_RDWR, blind_, closer_);
}

void posix_file_system::allow_cached_opens(const std::string& directory) {
  struct statfs about{};
  if (::statfs(directory.c_str(), &about) != 0) return;
  const auto kind = static_cast<uint32_t>(about.f_type);
  is_local_ = kind == EXT4_SUPER_MAGIC || kind == XFS_SUPER_MAGIC || kind == BTRFS_SUPER_MAGIC
              || kind == TMPFS_MAGIC || kind == OVERLAYFS_SUPER_MAGIC;
}

result<std::shared_ptr<file>> posix_file_system::open_cached(const std::string& path) {
  if (!is_local_) return file_system::open_cached(path);
  open_how how{};
  how.flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK; // a lease fails the call; reads ignore the flag
  how.resolve = RESOLVE_CACHED;                  // Linux before 5.12 fails the call
  const auto fd =
      static_cast<int>(::syscall(SYS_openat2, AT_FDCWD, path.c_str(), &how, sizeof how));
  if (fd < 0) return failure("opening", path);
  // Without the closer: a reactor could open files faster than another thread closes them.
  return std::shared_ptr<file>{std::make_shared<posix_file>(fd, path, blind_, nullptr)};
}

result<void> posix_file_system::rename(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) == 0) return {};
  const int cause = errno;
  error why = failure("renaming " + from + " to", to, cause);
  struct stat about{};
  if (cause == EXDEV && ::lstat(from.c_str(), &about) == 0 && S_ISDIR(about.st_mode))
    why.code = errc::unsupported;
  return why;
}

result<void> posix_file_system::link(const std::string& from, const std::string& to) {
  if (::link(from.c_str(), to.c_str()) != 0) return failure("linking " + from + " to", to);
  return {};
}

result<void> posix_file_system::remove(const std::string& path) {
  if (std::remove(path.c_str()) != 0) return failure("removing", path);
  note_progress();
  return {};
}

result<std::vector<directory_entry>> posix_file_system::list(const std::string& directory) {
  return list_and_close(::opendir(directory.c_str()), directory);
}

result<void> posix_file_system::make_directory(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) == 0) {
    const size_t slash = path.find_last_not_of('/');
    const size_t parent = path.rfind('/', slash);
    if (parent == std::string::npos) return sync_directory(".");
    return sync_directory(parent == 0 ? "/" : path.substr(0, parent));
  }
  if (errno == EEXIST) {
    struct stat about{};
    if (::stat(path.c_str(), &about) == 0 && S_ISDIR(about.st_mode)) return {};
    return failure("creating", path, EEXIST);
  }
  const size_t parent = path.rfind('/');
  if (errno != ENOENT || parent == std::string::npos || parent == 0)
    return failure("creating", path);
  if (auto done = make_directory(path.substr(0, parent)); !done) return done;
  return parent + 1 == path.size() ? result<void>{} : make_directory(path);
}

result<void> posix_file_system::sync_directory(const std::string& path) {
  const auto synced =
      sync_and_close(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC), path);
  if (!synced) return synced.error();
  if (!*synced) syncs_directories_ = false;
  return {};
}

uint64_t posix_file_system::free_bytes(const std::string& directory) {
  struct statfs about{};
  if (::statfs(directory.c_str(), &about) != 0 || about.f_blocks == 0) return UINT64_MAX;
  // Without the reserved blocks also for root, who cannot use them in a rootless container.
  return about.f_bavail * static_cast<uint64_t>(about.f_frsize);
}

uint64_t posix_file_system::grant_zeros(uint64_t wanted) {
  if (!gains_by_zeros_) return 0;
  return zeros_.take(wanted, std::chrono::steady_clock::now().time_since_epoch());
}

result<std::shared_ptr<void>> posix_file_system::lock(const std::string& path) {
  const int flags = access_ == file_access::read_only ? O_RDONLY : O_RDWR | O_CREAT;
  const int kind = access_ == file_access::read_only ? LOCK_SH : LOCK_EX;
  return lock_opened(::open(path.c_str(), flags | O_CLOEXEC, 0600), path, kind);
}

std::vector<std::string> linkless_file_system::names_below(const std::string& path) const {
  std::vector<std::string> names;
  for (const std::filesystem::path& name : std::filesystem::path{path}.lexically_relative(top_))
    if (!name.empty() && name != ".") names.push_back(name.string());
  return names;
}

int linkless_file_system::in_folder_of(const std::string& path,
                                       const std::function<int(int, const char*)>& call) const {
  const std::vector<std::string> names = names_below(path);
  descriptor below{-1};
  int at = folder_;
  for (size_t i = 0; i + 1 < names.size(); ++i) {
    at = ::openat(at, names[i].c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (at < 0) return -1;
    const descriptor above{std::exchange(below.fd, at)};
  }
  return call(at, names.empty() ? "." : names.back().c_str());
}

int linkless_file_system::open_below(const std::string& path, int flags) const {
  return in_folder_of(path, [flags](int folder, const char* name) {
    // With O_NONBLOCK a named pipe does not make the call wait.
    return ::openat(folder, name, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
  });
}

result<std::shared_ptr<file>> linkless_file_system::create(const std::string& path) {
  if (auto ok = remove_file(*this, path); !ok) return ok.error();
  constexpr int flags = O_RDWR | O_CREAT | O_EXCL;
  return adopt_file(open_below(path, flags), path, flags, blind_, nullptr);
}

result<std::shared_ptr<file>> linkless_file_system::open(const std::string& path) {
  return adopt_file(open_below(path, O_RDWR), path, O_RDWR, blind_, nullptr);
}

result<void> linkless_file_system::rename(const std::string& from, const std::string& to) {
  const int done = in_folder_of(from, [&](int old_folder, const char* old_name) {
    return in_folder_of(to, [&](int folder, const char* name) {
      return ::renameat(old_folder, old_name, folder, name);
    });
  });
  if (done != 0) return failure("renaming " + from + " to", to);
  return {};
}

result<void> linkless_file_system::remove(const std::string& path) {
  const int done = in_folder_of(path, [](int folder, const char* name) {
    const int unlinked = ::unlinkat(folder, name, 0);
    return unlinked != 0 && errno == EISDIR ? ::unlinkat(folder, name, AT_REMOVEDIR) : unlinked;
  });
  if (done != 0) return failure("removing", path);
  return {};
}

result<std::vector<directory_entry>> linkless_file_system::list(const std::string& directory) {
  descriptor opened{open_below(directory, O_RDONLY | O_DIRECTORY)};
  DIR* const listing = opened.fd < 0 ? nullptr : ::fdopendir(opened.fd);
  if (listing != nullptr) opened.fd = -1;
  return list_and_close(listing, directory);
}

result<void> linkless_file_system::make_directory(const std::string& path) {
  const auto make = [](int folder, const char* name) { return ::mkdirat(folder, name, 0700); };
  std::filesystem::path above = top_;
  for (const std::string& name : names_below(path)) {
    const std::string inner = (above / name).string();
    if (in_folder_of(inner, make) == 0) {
      if (auto ok = sync_directory(above.string()); !ok) return ok;
    } else if (errno != EEXIST || descriptor{open_below(inner, O_PATH | O_DIRECTORY)}.fd < 0) {
      return failure("creating", inner);
    }
    above = inner;
  }
  return {};
}

result<void> linkless_file_system::sync_directory(const std::string& path) {
  const auto synced = sync_and_close(open_below(path, O_RDONLY | O_DIRECTORY), path);
  return synced ? result<void>{} : synced.error();
}

result<std::shared_ptr<void>> linkless_file_system::lock(const std::string& path) {
  return lock_opened(open_below(path, O_RDWR | O_CREAT), path, LOCK_EX);
}

} // namespace troupe::storage
