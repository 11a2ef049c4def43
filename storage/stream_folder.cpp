#include "storage/stream_folder.hpp"

#include <algorithm>
#include <string_view>

namespace troupe::storage {
namespace {

constexpr const char* removed_suffix = ".removed";
constexpr std::string_view removed_meta = "meta.removed";

std::string mark_in(const std::string& folder) { return folder + '/' + std::string{removed_meta}; }

result<void> remove_in_place(file_system& files, const std::string& path) {
  // An earlier attempt may have failed behind the rename.
  if (auto done = files.rename(path + "/meta", mark_in(path));
      !done && done.error().code != errc::not_found)
    return done;
  if (auto done = files.sync_directory(path); !done) return done;
  return remove_remnant(files, path);
}

} // namespace

result<void> remove_stream_folder(file_system& files, const std::string& path) {
  const std::string gone = path + removed_suffix;
  if (auto done = files.rename(path, gone); !done) {
    if (done.error().code == errc::unsupported) return remove_in_place(files, path);
    // An earlier attempt may have failed behind the rename.
    if (done.error().code != errc::not_found || !files.list(gone)) return done;
  }
  if (auto done = files.sync_directory(path.substr(0, path.rfind('/'))); !done) return done;
  return remove_tree(files, gone);
}

bool is_remnant(file_system& files, const std::string& path) {
  return path.ends_with(removed_suffix) || static_cast<bool>(files.open(mark_in(path)));
}

/// The mark goes last: without it, the other files would pass for a damaged stream.
result<void> remove_remnant(file_system& files, const std::string& path) {
  if (path.ends_with(removed_suffix)) return remove_tree(files, path);
  const auto entries = files.list(path);
  if (!entries) return entries.error();
  for (const directory_entry& entry : *entries) {
    if (entry.name == removed_meta) continue;
    const std::string inner = path + '/' + entry.name;
    if (auto done = entry.is_directory ? remove_tree(files, inner) : remove_file(files, inner);
        !done)
      return done;
  }
  if (auto done = files.sync_directory(path); !done) return done;
  return remove_tree(files, path);
}

result<void> move_stream_folder(file_system& files, const std::string& from,
                                const std::string& to) {
  if (auto done = files.rename(from, to); done || done.error().code != errc::unsupported)
    return done;
  auto entries = files.list(from);
  if (!entries) return entries.error();
  std::ranges::stable_partition(*entries, [](const auto& one) { return one.name == "meta"; });
  const auto sync_both = [&] {
    const auto done = files.sync_directory(to);
    return done ? files.sync_directory(from) : done;
  };
  if (auto done = files.make_directory(to); !done) return done;
  for (const directory_entry& entry : *entries) {
    auto done = move_stream_folder(files, from + '/' + entry.name, to + '/' + entry.name);
    if (done && entry.name == "meta") done = sync_both();
    if (!done) return done;
  }
  if (auto done = sync_both(); !done) return done;
  return files.remove(from);
}

} // namespace troupe::storage
