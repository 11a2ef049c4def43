#include "actors/jetstream/manager/store_place.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string_view>

#include "actors/observe/logger.hpp"

namespace troupe::jetstream {
namespace {

bool has_files(const std::filesystem::path& folder) {
  std::error_code unreadable;
  return std::filesystem::directory_iterator(folder, unreadable)
         != std::filesystem::directory_iterator();
}

/// Kernels before 5.8 lack the attribute, and show only a mount of another file system.
bool is_mount_point(const std::filesystem::path& folder) {
  struct statx own = {}, parent = {};
  return ::statx(AT_FDCWD, folder.c_str(), 0, 0, &own) == 0
         && ::statx(AT_FDCWD, folder.parent_path().c_str(), 0, 0, &parent) == 0
         && ((own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0
             || own.stx_dev_major != parent.stx_dev_major
             || own.stx_dev_minor != parent.stx_dev_minor);
}

bool is_on(const std::filesystem::path& folder, long file_system) {
  struct statfs found = {};
  return ::statfs(folder.c_str(), &found) == 0 && found.f_type == file_system;
}

/// Returns whether the folder is in the writable layer of a container, which ends with it.
bool is_in_container_layer(const std::filesystem::path& folder) {
  return is_on(folder, OVERLAYFS_SUPER_MAGIC);
}

/// The first of the folders that the variable lists; empty without one.
std::string state_directory() {
  const char* const found = std::getenv("STATE_DIRECTORY");
  const std::string_view all = found != nullptr ? found : "";
  return all.starts_with('/') ? std::string(all.substr(0, all.find(':'))) : "";
}

store_place place_in(const std::string& folder) { return {folder, folder + "/jetstream"}; }

std::filesystem::path temporary_folder() {
  std::error_code ignored;
  const std::filesystem::path found = std::filesystem::temp_directory_path(ignored);
  return found.empty() ? "/tmp" : found;
}

store_place place_of_nats_server() {
  const std::filesystem::path path = temporary_folder() / "nats/jetstream";
  return {path, path, !is_mount_point(path) && !is_mount_point(path.parent_path())};
}

/// Returns whether the folder for temporary files may outlive the container. That of a systemd
/// service is emptied at each stop.
bool may_be_volume(const std::filesystem::path& temporary) {
  return !is_in_container_layer(temporary) && !is_on(temporary, TMPFS_MAGIC)
         && std::getenv("INVOCATION_ID") == nullptr;
}

/// Returns whether there is a store, also one that this user cannot read.
bool has_store(const store_place& place) {
  std::error_code ignored;
  return std::filesystem::exists(place.path + "/troupe", ignored);
}

result<store_place> default_place() {
  store_place state = place_in(state_directory()), old = place_of_nats_server();
  if (state.path.empty()) return old;
  state.is_temporary = is_in_container_layer(state.path);
  if (!has_store(state)) {
    const bool keeps_old = has_files(old.path) || !old.is_temporary
                           || ::access(state.path.c_str(), W_OK | X_OK) != 0
                           || (state.is_temporary && may_be_volume(temporary_folder()));
    return keeps_old ? old : state;
  }
  // A store that cannot be opened fails the start, and does not give way to an empty one.
  if (!has_store(old)) return state;
  const std::string both =
      "JetStream: both \"" + state.path + "\" and \"" + old.path + "\" have a store";
  if (old.is_temporary)
    return error{errc::unavailable, both + ": set store_dir to one of them, or move one away"};
  log::warn("{}, and the second is used: set store_dir to choose", both);
  return old;
}

/// Returns the folder, or the nearest one above it that exists.
std::filesystem::path existing_part_of(const std::string& path) {
  std::error_code ignored;
  std::filesystem::path folder = std::filesystem::absolute(path, ignored);
  while (!std::filesystem::exists(folder, ignored) && folder.has_relative_path())
    folder = folder.parent_path();
  return folder;
}

/// Only a service or the image is judged: a container for development may have nothing but its
/// layer.
store_place configured_place(const std::string& store_dir) {
  store_place place = place_in(store_dir);
  place.is_temporary =
      !state_directory().empty() && is_in_container_layer(existing_part_of(store_dir + "/troupe"));
  if (place.is_temporary)
    log::warn("JetStream: \"{}\" is on no volume, and ends with this container: mount one there, "
              "or change store_dir",
              std::filesystem::absolute(store_dir).string());
  return place;
}

std::string advice_on_owner_of(const std::filesystem::path& path) {
  struct stat about = {};
  if (::stat(path.c_str(), &about) != 0 || about.st_uid == ::geteuid()
      || ::access(path.c_str(), R_OK | W_OK) == 0 || errno != EACCES)
    return {};
  return std::format(
      ". \"{}\" belongs to uid {}, and this server runs as uid {}. Run `chown -R {}` "
      "on the store's folder or volume, or run the server as uid {}",
      path.string(), about.st_uid, ::geteuid(), ::geteuid(), about.st_uid);
}

} // namespace

std::string advice_on_owner(const store_place& place) {
  namespace fs = std::filesystem;
  std::error_code failure;
  const bool has_folder = fs::exists(place.path + "/troupe", failure);
  const fs::path folder = existing_part_of(place.path + "/troupe");
  std::string advice = advice_on_owner_of(folder);
  if (!has_folder) return advice;
  for (fs::recursive_directory_iterator at(folder, failure), end;
       advice.empty() && !failure && at != end; at.increment(failure))
    advice = advice_on_owner_of(at->path());
  return advice;
}

result<store_place> find_store_place(const std::string& store_dir) {
  if (!store_dir.empty()) return configured_place(store_dir);
  result<store_place> place = default_place();
  if (place && place->is_temporary)
    log::warn("Temporary storage directory used, data could be lost on system reboot: "
              "set store_dir");
  return place;
}

} // namespace troupe::jetstream
