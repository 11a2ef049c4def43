#include "storage/import/go_stream.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "protocol/line_word.hpp"
#include "storage/import/go_format.hpp"

namespace troupe::storage {
namespace {

class go_message_reader {
public:
  go_message_reader(file_system& files, const std::string& directory, std::string_view stream,
                    const go_message_sink& sink)
      : files_(files), folder_(directory + "/msgs"), stream_(stream), sink_(sink) {}

  result<go_stream_end> run() {
    const auto entries = files_.list(folder_);
    if (!entries) return entries.error();
    for (const directory_entry& entry : *entries)
      if (auto done = find_removals(entry.name); !done) return done.error();
    join_ranges(index_.removed);
    for (const auto& [number, path] : blocks_)
      if (auto done = visit_block(number, path); !done) return done.error();
    return go_stream_end{std::max(index_.last, next_ - 1), index_.last_time, std::move(notes_)};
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

  result<void> visit_block(uint64_t number, const std::string& path) {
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
      sink_.message(m);
      next_ = m.sequence + 1;
    });
    return sink_.end_of_block ? sink_.end_of_block() : result<void>{};
  }

  static constexpr size_t max_body_bytes = 64 << 20;

  file_system& files_;
  std::string folder_;
  std::string_view stream_;
  const go_message_sink& sink_;
  std::map<uint64_t, std::string> blocks_;
  go_index index_;
  stream_seq next_{1};
  std::vector<std::string> notes_;
};

} // namespace

result<go_stream_end> read_go_messages(file_system& files, const std::string& directory,
                                       std::string_view stream, const go_message_sink& sink) {
  return go_message_reader{files, directory, stream, sink}.run();
}

result<go_stream_end> copy_go_messages(file_system& files, const std::string& directory,
                                       std::string_view stream, stream_store& into,
                                       const go_message_visitor& copied) {
  stream_seq next{1};
  const auto append = [&](const message_view& m) {
    into.skip(m.sequence - next, m.time);
    next = into.append(m.subject, m.headers, m.body, m.time) + 1;
    if (copied) copied(m);
  };
  auto end =
      read_go_messages(files, directory, stream, {append, [&] { return into.commit_here(); }});
  if (!end) return end;
  into.skip(end->last + 1 - next, end->last_time);
  if (auto done = into.commit_here(); !done) return done.error();
  return end;
}

} // namespace troupe::storage
