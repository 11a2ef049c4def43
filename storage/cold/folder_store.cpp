#include "storage/cold/folder_store.hpp"

#include <format>

namespace troupe::storage {
namespace {

struct blob_paths {
  blob_paths(const std::string& top, const std::string& name) : object(top + "/" + name) {
    const size_t slash = object.rfind('/');
    folder = object.substr(0, slash);
    unfinished = folder + "/." + object.substr(slash + 1);
  }
  std::string object, folder, unfinished;
};

/// A failing device says nothing about an object, and only a read can find one missing.
error as_blob_error(const error& why) {
  return {why.code == errc::limit_exceeded ? why.code : errc::unavailable, why.context};
}

} // namespace

result<void> folder_store::write_checked(const std::string& path, std::string_view bytes) {
  constexpr size_t compared_at_once = 1 << 20;
  {
    const auto created = files_.create(path);
    if (!created) return created.error();
    if (auto done = write_part(**created, 0, bytes); !done) return done;
    if (auto done = (*created)->sync_data(); !done) return done;
  }
  const auto opened = files_.open(path);
  if (!opened) return opened.error();
  for (size_t at = 0; at < bytes.size(); at += compared_at_once) {
    const auto stored = read_part(**opened, at, compared_at_once);
    if (!stored) return stored.error();
    if (*stored != bytes.substr(at, compared_at_once))
      return error{errc::unavailable, path + " does not have the bytes that were written to it"};
  }
  return {};
}

result<void> folder_store::check_mounted(const std::string& name) {
  if (witness_.empty() || name.starts_with(witness_ + '/')) return {};
  if (const auto entries = files_.list(top_ + '/' + witness_); entries && !entries->empty())
    return {};
  return error{errc::unavailable,
               top_ + " has no " + witness_ + "; check that the share is mounted"};
}

result<void> folder_store::put(const std::string& name, std::string_view bytes) {
  if (auto named = check_blob_name(name); !named) return named;
  const blob_paths paths{top_, name};
  auto done = check_mounted(name);
  if (done) done = files_.make_directory(paths.folder);
  if (done) done = write_checked(paths.unfinished, bytes);
  if (done) done = files_.rename(paths.unfinished, paths.object);
  if (done) done = files_.sync_directory(paths.folder);
  if (done) done = check_mounted(name);
  if (done) return done;
  static_cast<void>(files_.remove(paths.unfinished));
  return as_blob_error(done.error());
}

result<std::string> folder_store::read(const std::string& name, uint64_t offset, size_t size) {
  if (auto named = check_blob_name(name); !named) return named.error();
  const std::string path = top_ + "/" + name;
  const auto opened = files_.open(path);
  if (!opened && opened.error().code == errc::not_found) return opened.error();
  auto bytes = opened ? read_part(**opened, offset, size) : opened.error();
  if (!bytes) return as_blob_error(bytes.error());
  if (bytes->size() < size) return error{errc::io_failed, path + " was cut short"};
  return bytes;
}

result<blob_removal> folder_store::remove(const std::string& name) {
  if (auto named = check_blob_name(name); !named) return named.error();
  const blob_paths paths{top_, name};
  auto done = remove_file(files_, paths.unfinished);
  if (done) done = remove_file(files_, paths.object);
  if (done) done = files_.sync_directory(paths.folder);
  if (!done && done.error().code != errc::not_found) return as_blob_error(done.error());
  if (paths.folder != top_) static_cast<void>(files_.remove(paths.folder)); // if it is empty
  return blob_removal::gone;
}

result<std::vector<blob_entry>> folder_store::list(const std::string& folder) {
  if (auto named = check_blob_name(folder); !named && !folder.empty()) return named.error();
  const std::string path = folder.empty() ? top_ : top_ + "/" + folder;
  const auto entries = files_.list(path);
  std::vector<blob_entry> all;
  if (!entries && entries.error().code == errc::not_found) return all;
  if (!entries) return as_blob_error(entries.error());
  for (const auto& [name, is_directory] : *entries) {
    if (name.starts_with('.')) continue;
    result<uint64_t> size = uint64_t{0};
    if (!is_directory) {
      const auto opened = files_.open(std::format("{}/{}", path, name));
      size = opened ? (*opened)->size() : opened.error();
    }
    if (size) all.push_back({name, *size, is_directory});
    else if (size.error().code != errc::not_found) return as_blob_error(size.error());
  }
  return all;
}

} // namespace troupe::storage
