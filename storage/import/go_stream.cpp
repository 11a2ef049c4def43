#include "storage/import/go_stream.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "protocol/line_word.hpp"
#include "storage/import/go_format.hpp"

namespace troupe::storage {
namespace {

class go_stream_copy {
public:
  go_stream_copy(file_system& files, const std::string& directory, std::string_view stream,
                 stream_store& into)
      : files_(files), folder_(directory + "/msgs"), stream_(stream), into_(into) {}

  result<std::vector<std::string>> run() {
    const auto entries = files_.list(folder_);
    if (!entries) return entries.error();
    for (const directory_entry& entry : *entries)
      if (auto done = find_removals(entry.name); !done) return done.error();
    join_ranges(index_.removed);
    for (const auto& [number, path] : blocks_)
      if (auto done = copy_block(number, path); !done) return done.error();
    if (index_.last >= next_) into_.skip(index_.last + 1 - next_, index_.last_time);
    if (auto done = into_.commit_here(); !done) return done.error();
    return std::move(notes_);
  }

private:
  /// A tombstone stands in any later block, so all files are read before a message is copied.
  result<void> find_removals(const std::string& name) {
    const uint64_t block = file_number(name, ".blk"), index = file_number(name, ".idx");
    if (block == 0 && index == 0 && name != "index.db") return {};
    const std::string path = folder_ + "/" + name;
    const auto bytes = read_file(files_, path);
    if (!bytes) return bytes.error();
    const auto note = [&](const message_view& record, bool is_removed) {
      if (is_removed) extend_ranges(index_.removed, record.sequence);
      if (record.sequence <= index_.last) return;
      index_.last = record.sequence;
      index_.last_time = record.time;
    };
    if (block != 0) blocks_[block] = path;
    const auto done = block != 0   ? read_go_block(*bytes, stream_, block, note)
                      : index != 0 ? read_go_block_index(*bytes, index, index_)
                                   : read_go_stream_index(*bytes, stream_, index_);
    if (!done) notes_.push_back(path + ": " + done.error().context);
    return {};
  }

  result<void> copy_block(uint64_t number, const std::string& path) {
    const auto bytes = read_file(files_, path);
    if (!bytes) return bytes.error();
    const stream_seq first = index_.block_firsts[number];
    (void)read_go_block(*bytes, stream_, number, [&](const message_view& m, bool is_removed) {
      if (is_removed || m.sequence < std::max(first, next_)
          || in_ranges(index_.removed, m.sequence))
        return;
      if (m.subject.empty() || m.headers.size() > UINT16_MAX || m.body.size() > max_body_bytes) {
        notes_.push_back(path + ": message " + std::to_string(value(m.sequence))
                         + " is too large or has no subject");
        return;
      }
      if (!is_line_word(m.subject)) {
        notes_.push_back(path + ": message " + std::to_string(value(m.sequence))
                         + " is left out: its subject has a blank or a line end");
        return;
      }
      into_.skip(m.sequence - next_, m.time);
      next_ = into_.append(m.subject, m.headers, m.body, m.time) + 1;
    });
    return into_.commit_here();
  }

  static constexpr size_t max_body_bytes = 64 << 20;

  file_system& files_;
  std::string folder_;
  std::string_view stream_;
  stream_store& into_;
  std::map<uint64_t, std::string> blocks_;
  go_index index_;
  stream_seq next_ = into_.state().last + 1;
  std::vector<std::string> notes_;
};

} // namespace

result<std::vector<std::string>> copy_go_messages(file_system& files, const std::string& directory,
                                                  std::string_view stream, stream_store& into) {
  return go_stream_copy{files, directory, stream, into}.run();
}

} // namespace troupe::storage
