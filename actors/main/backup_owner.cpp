#include "actors/main/backup_owner.hpp"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <vector>

#include "actors/main/store_owner.hpp"
#include "protocol/rollback.hpp"
#include "protocol/system_error.hpp"
#include "storage/backup/backup_set.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe {
namespace {

struct backup_entry {
  std::string name;
  struct stat about{}; // of a link itself
};

/// Returns the lock and the runs in the directory, and nothing if it cannot be listed.
std::vector<backup_entry> backup_entries(const std::string& directory) {
  storage::posix_file_system files(storage::file_access::read_only);
  std::vector<backup_entry> out;
  if (const auto listed = files.list(directory))
    for (const storage::directory_entry& entry : *listed)
      if (backup_entry one{entry.name};
          storage::backup_set::is_own_entry(one.name)
          && ::lstat((directory + "/" + one.name).c_str(), &one.about) == 0)
        out.push_back(std::move(one));
  return out;
}

struct backup_user {
  uid_t id = 0;
  gid_t group = 0;
  std::string name; // empty if the system does not know the user
};

/// The group comes from the user database: that of the file may have rights which the user lacks.
backup_user owner_of_file(const struct stat& file) {
  constexpr gid_t no_group = 65534;
  std::array<char, 16384> texts{};
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(file.st_uid, &entry, texts.data(), texts.size(), &found);
  if (found != nullptr) return {file.st_uid, entry.pw_gid, entry.pw_name};
  return {file.st_uid, file.st_gid == 0 ? no_group : file.st_gid, {}};
}

bool become_user(const backup_user& user) {
  const int grouped =
      user.name.empty() ? ::setgroups(0, nullptr) : ::initgroups(user.name.c_str(), user.group);
  return grouped == 0 && ::setegid(user.group) == 0 && ::seteuid(user.id) == 0;
}

bool may_user_write(const backup_user& user, int folder) {
  const rollback become_root([group = ::getegid()] {
    [[maybe_unused]] const bool failed = ::seteuid(0) != 0 || ::setegid(group) != 0;
  });
  return become_user(user) && ::faccessat(folder, ".", W_OK | X_OK, AT_EACCESS) == 0;
}

/// Returns the owner for a `folder` of root's that others may write to: the server's user if that
/// has made runs there or could make the first one, and otherwise root. Nobody else gets the
/// messages by placing a file there.
result<struct stat> owner_of_shared(const std::string& directory, int folder,
                                    const std::vector<backup_entry>& entries, pid_t server) {
  struct stat owner{};
  struct stat process{};
  ::stat(("/proc/" + std::to_string(server)).c_str(), &process);
  if (entries.empty() && process.st_uid != 0 && may_user_write(owner_of_file(process), folder))
    return process;
  for (const backup_entry& entry : entries) {
    if (entry.about.st_uid == 0) continue;
    if (entry.about.st_uid != process.st_uid)
      return error{errc::unavailable,
                   directory + "/" + entry.name
                       + " belongs neither to root nor to the server's user. Remove it, or give "
                         "the directory to one user with `chown -R`"};
    owner = entry.about;
  }
  return owner;
}

} // namespace

result<void> run_as_backup_owner(const std::string& directory, pid_t server,
                                 const backup_work& work) {
  const std::filesystem::path wanted{directory};
  const std::filesystem::path existing = nearest_existing_folder(wanted);
  const int folder = ::open(existing.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  const rollback close_folder([folder] { ::close(folder); });
  struct stat owned{};
  const bool is_root = ::geteuid() == 0 && ::fstat(folder, &owned) == 0;
  const std::vector<backup_entry> entries =
      is_root && existing == wanted ? backup_entries(directory) : std::vector<backup_entry>{};
  if (owned.st_uid == 0 && (owned.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
    const auto shared = owner_of_shared(directory, folder, entries, server);
    if (!shared) return shared.error();
    if (shared->st_uid == 0) {
      storage::linkless_file_system files(folder, existing.string());
      work(files, directory);
      return {};
    }
    owned = *shared;
  }
  storage::posix_file_system files;
  if (!is_root || owned.st_uid == 0) {
    work(files, directory);
    return {};
  }
  const backup_user user = owner_of_file(owned);
  const auto refusal = [&](const char* step, int number) {
    return error{errc::unavailable, directory + " belongs to the user " + std::to_string(user.id)
                                        + ", and root cannot " + step + ": "
                                        + system_error_text(number)};
  };
  for (const backup_entry& entry : entries)
    if (entry.about.st_uid == 0 && !S_ISLNK(entry.about.st_mode))
      if (const int number = give_root_files(folder, entry.name.c_str(), user.id, user.group))
        return refusal("give its own files there to that user; use `chown -R`", number);
  // The server serves root by its effective id, and gets the run's result afterwards.
  const rollback become_root([] { [[maybe_unused]] const int failed = ::seteuid(0); });
  if (!become_user(user)) return refusal("act as that user; run the backup as that user", errno);
  // The user may be unable to pass the folders above, as those of a container's volume.
  const bool is_cut_off =
      ::faccessat(AT_FDCWD, existing.c_str(), X_OK, AT_EACCESS) != 0 && ::fchdir(folder) == 0;
  work(files, is_cut_off ? wanted.lexically_relative(existing).string() : directory);
  return {};
}

} // namespace troupe
