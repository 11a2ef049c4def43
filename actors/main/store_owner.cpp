#include "actors/main/store_owner.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <string_view>

#include "protocol/system_error.hpp"

namespace troupe {
namespace {

/// The deepest file of a store is replaced/<id>/troupe/streams/<id>/<file>.
constexpr int most_store_levels = 32;

/// Returns 0 or an errno. Works on descriptors, so that no path can change under it.
int give_tree(int parent, const char* name, uid_t user, gid_t group, int levels) {
  if (levels == 0) return ELOOP;
  const int fd = ::openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return errno;
  struct stat about{};
  int failure = ::fstat(fd, &about) == 0 ? 0 : errno;
  const bool is_folder = S_ISDIR(about.st_mode);
  if (failure == 0 && about.st_uid == 0 && (is_folder || about.st_nlink == 1))
    failure = ::fchown(fd, user, group) == 0 ? 0 : errno;
  DIR* const folder = failure == 0 && is_folder ? ::fdopendir(fd) : nullptr;
  if (folder == nullptr) {
    if (failure == 0 && is_folder) failure = errno;
    ::close(fd);
    return failure;
  }
  const std::unique_ptr<DIR, int (*)(DIR*)> closer{folder, &::closedir};
  for (;;) {
    errno = 0;
    const dirent* const entry = ::readdir(folder);
    if (entry == nullptr) return failure != 0 ? failure : errno;
    const std::string_view inner = entry->d_name;
    if (inner == "." || inner == ".." || entry->d_type == DT_LNK || entry->d_type == DT_SOCK)
      continue;
    const int number = give_tree(::dirfd(folder), entry->d_name, user, group, levels - 1);
    if (failure == 0) failure = number;
  }
}

} // namespace

int give_root_files(int parent, const char* name, uid_t user, gid_t group) {
  return give_tree(parent, name, user, group, most_store_levels);
}

std::filesystem::path nearest_existing_folder(std::filesystem::path path) {
  for (struct stat about{}; !path.empty() && ::stat(path.c_str(), &about) != 0 && errno == ENOENT;)
    path = path.parent_path();
  return path.empty() ? "." : path;
}

store_owner::store_owner(const std::string& store_dir) {
  const std::filesystem::path existing = nearest_existing_folder(store_dir);
  struct stat about{};
  if (::stat(existing.c_str(), &about) != 0) return;
  const auto missing = (std::filesystem::path{store_dir} / "troupe").lexically_relative(existing);
  top_ = (existing / *missing.begin()).string();
  // A store that another user has already stays that user's.
  if (struct stat store{}; ::stat(top_.c_str(), &store) == 0 && store.st_uid != 0) about = store;
  user_ = about.st_uid;
  group_ = about.st_gid;
}

result<void> store_owner::hand_over() const {
  if (::geteuid() != 0 || user_ == 0) return {};
  if (struct stat about{}; ::lstat(top_.c_str(), &about) != 0 && errno == ENOENT) return {};
  const int failure = give_root_files(AT_FDCWD, top_.c_str(), user_, group_);
  if (failure == 0) return {};
  return error{errc::unavailable, "the files in " + top_ + " cannot be given to the user "
                                      + std::to_string(user_) + ": " + system_error_text(failure)
                                      + "; change their owner with `chown -R`"};
}

} // namespace troupe
