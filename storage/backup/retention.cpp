#include "storage/backup/retention.hpp"

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "storage/backup/part_chain.hpp"

namespace troupe::storage {
namespace {

class run_sweep {
public:
  explicit run_sweep(const backup_set& set) : set_(set), files_(set.files()) {}

  result<freed_runs> run(std::uint64_t keep) {
    const auto folders = set_.run_folders();
    if (!folders) return folders.error();
    // A command that was killed may have left its run without the last syncs.
    if (auto ok = files_.sync_directory(set_.directory()); !ok) return ok.error();
    for (const std::uint64_t run : *folders) {
      if (auto ok = keep_or_drop(run, keep); !ok) return ok.error();
      if (auto ok = files_.sync_directory(set_.folder_of(run)); !ok) return ok.error();
    }
    if (seen_ == 0) return freed_;
    for (const std::uint64_t run : *folders)
      if (auto ok = remove_unneeded(run); !ok) return ok.error();
    return freed_;
  }

private:
  /// From the newest run to the oldest.
  result<void> keep_or_drop(std::uint64_t run, std::uint64_t keep) {
    const auto has_ended = set_.has_ended(run);
    if (!has_ended) return has_ended.error();
    if (!*has_ended) return {};
    const auto manifest = set_.read(run);
    const bool is_recent = ++seen_ <= keep;
    if (manifest && manifest->is_complete() ? ++complete_ <= keep
                                            : is_recent || (!manifest && complete_ < keep))
      return keep_files_of(manifest);
    if (const auto held = set_.hold(run)) {
      ++freed_.runs;
      return remove(set_.manifest_of(run));
    }
    freed_.in_use.push_back(run);
    return keep_files_of(manifest);
  }

  result<void> keep_files_of(const result<backup_manifest>& manifest) {
    if (!manifest)
      return error{manifest.error().code,
                   manifest.error().context + "; delete that file to give its run up"};
    for (const saved_stream& stream : manifest->streams)
      for (const backup_part& part : stream.parts)
        needed_.emplace(part.run, part.number);
    return {};
  }

  result<void> remove(const std::string& path) {
    const auto opened = files_.open(path);
    if (const auto size = opened ? (*opened)->size() : opened.error()) freed_.bytes += *size;
    return files_.remove(path);
  }

  result<void> remove_unneeded(std::uint64_t run) {
    const auto entries = files_.list(set_.folder_of(run));
    if (!entries) return entries.error();
    bool is_empty = true;
    for (const directory_entry& entry : *entries) {
      const std::uint64_t number = file_number(entry.name, set_.part_suffix());
      if (number == 0 || needed_.contains({run, number})) is_empty = false;
      else if (auto ok = remove(set_.path_of({run, number})); !ok) return ok;
    }
    return is_empty ? files_.remove(set_.folder_of(run)) : result<void>{};
  }

  const backup_set& set_;
  file_system& files_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> needed_; // run and number
  std::uint64_t seen_ = 0, complete_ = 0;
  freed_runs freed_;
};

result<void> write_merged_part(const backup_set& set, const saved_stream& stream,
                               backup_part& into) {
  constexpr std::size_t frame_bytes = 64 << 10;
  part_file_writer to(set, into);
  const auto s2 = std::make_unique<s2_writer>();
  std::string plain, packed(s2_stream_start);
  const auto flush = [&] {
    s2->append(packed, plain, s2_writer::effort::fast);
    plain.clear();
    return to.add(std::exchange(packed, {}));
  };
  const auto on_head = [&](archive_head head) {
    plain = std::move(head.documents);
    return result<void>{};
  };
  const auto on_message = [&](const message_view& m) {
    into.last = value(m.sequence);
    if (into.first == 0) into.first = into.last;
    append_archive_entry(plain, m);
    return plain.size() < frame_bytes ? result<void>{} : flush();
  };
  if (auto ok = walk_chain(set, stream, {on_head, on_message}); !ok) return ok;
  append_archive_entry(plain, {});
  if (auto ok = flush(); !ok) return ok;
  return to.finish();
}

} // namespace

result<freed_runs> free_old_runs(const backup_set& set, std::uint64_t keep) {
  return run_sweep(set).run(keep);
}

result<bool> check_chain(const backup_set& set, const saved_stream& stream,
                         const std::function<void(stream_seq)>& on_progress) {
  constexpr std::uint64_t file_overhead = 4096, entry_overhead = 24;
  std::uint64_t live_bytes = file_overhead, stored_bytes = 0, dead_messages = 0;
  const auto on_head = [&](const archive_head& head) {
    live_bytes += head.documents.size();
    return result<void>{};
  };
  const auto on_message = [&](const message_view& m) {
    live_bytes += entry_overhead + m.subject.size() + m.headers.size() + m.body.size();
    on_progress(m.sequence);
    return result<void>{};
  };
  const auto on_skip = [&] {
    ++dead_messages;
    return result<void>{};
  };
  if (auto ok = walk_chain(set, stream, {on_head, on_message}, on_skip); !ok) return ok.error();
  for (const backup_part& part : stream.parts)
    stored_bytes += file_overhead + part.bytes;
  // The bytes alone would miss dead messages that compress well.
  return stored_bytes > 2 * live_bytes || dead_messages > stream.messages;
}

result<saved_stream> merge_chain(const backup_set& set, saved_stream stream, backup_part into) {
  const auto written = write_merged_part(set, stream, into);
  stream.parts = {into};
  const auto checked = written ? check_chain(set, stream, [](stream_seq) {}) : written.error();
  if (checked) return stream;
  static_cast<void>(remove_file(set.files(), set.path_of(into)));
  return checked.error();
}

} // namespace troupe::storage
