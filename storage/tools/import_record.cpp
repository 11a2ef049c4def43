#include "storage/tools/import_record.hpp"

#include <map>

#include "storage/tools/content_hash.hpp"

namespace troupe::storage {
namespace {

std::string stream_prefix(const go_folder& folder, const go_mark& mark) {
  content_hash hash;
  hash.add(folder.account).add(folder.name).add(static_cast<uint64_t>(mark.created));
  return hash.text() + "-";
}

std::string mark_prefix(const go_folder& folder, const go_mark& mark) {
  return stream_prefix(folder, mark) + content_hash{}.add(mark.last_sum).text() + "-";
}

} // namespace

result<import_record> import_record::read(file_system& files, const store_directory& store) {
  import_record record{files, store.path() + "/imported"};
  const auto entries = files.list(record.path_);
  if (!entries && entries.error().code != errc::not_found) return entries.error();
  if (entries)
    for (const directory_entry& entry : *entries)
      record.names_.insert(entry.name);
  return record;
}

bool import_record::has_prefix(const std::string& prefix) const {
  const auto at = names_.lower_bound(prefix);
  return at != names_.end() && at->starts_with(prefix);
}

bool import_record::has_stream(const go_folder& folder, const go_mark& mark) const {
  return has_prefix(stream_prefix(folder, mark));
}

bool import_record::has_mark(const go_folder& folder, const go_mark& mark) const {
  return has_prefix(mark_prefix(folder, mark));
}

bool import_record::has(const go_folder& folder, const go_mark& mark,
                        std::string_view content) const {
  return names_.contains(mark_prefix(folder, mark).append(content));
}

result<void> import_record::add(const go_folder& folder, const go_mark& mark,
                                std::string_view content) {
  const std::string name = mark_prefix(folder, mark).append(content);
  if (auto done = files_->make_directory(path_); !done) return done;
  if (const auto made = files_->create(path_ + "/" + name); !made) return made.error();
  names_.insert(name);
  return files_->sync_directory(path_);
}

result<std::vector<go_folder>> find_unimported_streams(file_system& files, const std::string& root,
                                                       const store_directory& store) {
  auto theirs = list_go_store(files, root);
  if (!theirs) return theirs.error();
  const auto record = import_record::read(files, store);
  if (!record) return record.error();
  std::map<std::pair<std::string, std::string>, int64_t> created;
  for (const stream_meta& meta : store.streams())
    if (!meta.config.empty()) created[{meta.account, meta.name}] = meta.created;
  std::erase_if(theirs->streams, [&](const go_folder& folder) {
    const auto ours = created.find({folder.account, folder.name});
    const auto mark = read_go_mark(files, folder);
    if (!mark) return ours != created.end();
    if (record->has_stream(folder, *mark)) return record->has_mark(folder, *mark);
    // An import keeps the time of creation, also one that left no record.
    return ours != created.end() && ours->second == mark->created;
  });
  return std::move(theirs->streams);
}

} // namespace troupe::storage
