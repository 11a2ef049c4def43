#include "storage/files/file_system.hpp"

#include <exception>

#include "protocol/exception_text.hpp"
#include "protocol/number_text.hpp"

namespace troupe::storage {
namespace {

std::string folder_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : path.substr(0, slash);
}

} // namespace

result<void> file::append_durably(std::span<const iovec> pieces, uint64_t offset) {
  if (auto done = write_at(pieces, offset); !done) return done;
  const auto synced = sync_data();
  return synced ? synced : error{errc::io_failed, synced.error().context};
}

result<void> sync_without_throwing(file& one) {
  try {
    return one.sync_data();
  } catch (...) {
    return error{errc::io_failed, exception_text(std::current_exception())};
  }
}

std::vector<result<void>> file_system::sync_all(std::span<file* const> all) {
  std::vector<result<void>> results;
  results.reserve(all.size());
  for (file* one : all)
    results.push_back(sync_without_throwing(*one));
  return results;
}

uint64_t file_number(std::string_view name, std::string_view suffix) {
  if (!name.ends_with(suffix) || name.starts_with('0')) return 0;
  name.remove_suffix(suffix.size());
  return parse_number<uint64_t>(name).value_or(0);
}

result<std::string> read_file(file_system& files, const std::string& path) {
  auto opened = files.open(path);
  if (!opened) return opened.error();
  const auto size = (*opened)->size();
  if (!size) return size.error();
  return read_part(**opened, 0, *size);
}

result<std::string> read_part(file& from, uint64_t offset, size_t size) {
  std::string content(size, '\0');
  const auto got = from.read_at(content.data(), size, offset, wait_mode::may_wait);
  if (!got) return got.error();
  content.resize(*got);
  return content;
}

result<void> write_part(file& to, uint64_t offset, std::string_view bytes) {
  const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
  return to.write_at({&piece, 1}, offset);
}

result<void> remove_file(file_system& files, const std::string& path) {
  auto done = files.remove(path);
  return !done && done.error().code == errc::not_found ? result<void>{} : done;
}

result<void> replace_file(file_system& files, const std::string& path, std::string_view content) {
  const std::string fresh = path + ".new";
  {
    auto created = files.create(fresh);
    if (!created) return created.error();
    if (auto done = write_part(**created, 0, content); !done) return done;
    if (auto done = (*created)->sync_data(); !done) return done;
  }
  if (auto done = files.rename(fresh, path); !done) return done;
  return files.sync_directory(folder_of(path));
}

result<void> remove_tree(file_system& files, const std::string& path) {
  const auto entries = files.list(path);
  if (!entries) return entries.error().code == errc::not_found ? result<void>{} : entries.error();
  for (const directory_entry& entry : *entries) {
    const std::string inner = path + "/" + entry.name;
    auto done = entry.is_directory ? remove_tree(files, inner) : files.remove(inner);
    if (!done && done.error().code != errc::not_found) return done;
  }
  return files.remove(path);
}

} // namespace troupe::storage
