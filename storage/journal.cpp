#include "storage/journal.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/data_key.hpp"
#include "storage/files/sync_round.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view journal_magic{"TRPJNL\r\n", 8};
constexpr uint16_t journal_format = 1;
constexpr size_t journal_header_bytes = 24;
constexpr size_t entry_head_bytes = 16; // salt, sum, size
/// Larger writes are not worth being written twice.
constexpr uint64_t max_entry_bytes = 64 * 1024;
constexpr uint64_t journal_step_bytes = 1 << 20;

/// Tells the lives of a file apart: segments and consumers' logs have their salt in these bytes.
result<uint32_t> identity_of(file& target) {
  const auto head = read_part(target, 0, 60);
  if (!head) return head.error();
  return crc32c(*head);
}

struct journal_entry {
  uint32_t identity = 0;
  uint64_t offset = 0;
  std::string_view bytes;
};
using entries_by_path = std::map<std::string_view, std::vector<journal_entry>>;

/// Damaged entries are left out: the recovery of their file tells a torn write from a loss.
result<entries_by_path> decode_journal(std::string_view bytes) {
  entries_by_path found;
  if (bytes.size() < journal_header_bytes + entry_head_bytes) return found;
  const bool has_header = format::get<uint32_t>(&bytes[20]) == crc32c(bytes.substr(0, 20));
  if (has_header && format::get<uint16_t>(&bytes[10]) > journal_format)
    return format::newer_format(format::get<uint16_t>(&bytes[8]), journal_format);
  const std::string_view salt = bytes.substr(has_header ? 12 : journal_header_bytes, 8);
  if (format::all_zero(salt)) return found;
  for (size_t at = journal_header_bytes; (at = bytes.find(salt, at)) != std::string_view::npos;) {
    format::byte_reader head{bytes.substr(at + salt.size())};
    const auto sum = head.fixed<uint32_t>();
    const std::string_view body = head.bytes(head.fixed<uint32_t>());
    format::byte_reader in{body};
    const std::string_view path = in.sized();
    const journal_entry entry{in.fixed<uint32_t>(), in.number(), in.rest()};
    const bool is_intact = in.ok() && body.size() < 2 * max_entry_bytes && sum == crc32c(body);
    if (is_intact && path.find("..") == std::string_view::npos && entry.offset <= UINT32_MAX)
      found[path].push_back(entry);
    at += is_intact ? entry_head_bytes + body.size() : 1;
  }
  return found;
}

result<void> write_again_from(file& target, uint64_t offset) {
  for (;; offset += journal_step_bytes) {
    const auto bytes = read_part(target, offset, journal_step_bytes);
    if (!bytes) return bytes.error();
    if (bytes->empty()) return {};
    if (auto done = write_part(target, offset, *bytes); !done) return done;
  }
}

result<void> redo(file_system& files, const std::string& path,
                  const std::vector<journal_entry>& entries, replay_reach reach, size_t& restored) {
  const auto opened = files.open(path);
  if (!opened) return opened.error().code == errc::not_found ? result<void>{} : opened.error();
  const auto identity = identity_of(**opened);
  if (!identity) return identity.error();
  uint64_t end = 0;
  for (const journal_entry& entry : entries) {
    if (entry.identity != *identity) continue;
    end = std::max(end, entry.offset + entry.bytes.size());
    const auto there = read_part(**opened, entry.offset, entry.bytes.size());
    if (!there || *there != entry.bytes) ++restored;
    // Also if it seems to be there: after an I/O error the system's cache may differ from the disk.
    if (auto done = write_part(**opened, entry.offset, entry.bytes); !done) return done;
  }
  if (reach == replay_reach::to_end_of_files && end > 0)
    if (auto done = write_again_from(**opened, end); !done) return done;
  return (*opened)->sync_data();
}

} // namespace

result<size_t> replay_journal(file_system& files, const std::string& root, replay_reach reach) {
  const std::string folder = root + "/journal";
  const auto parts = files.list(folder);
  if (!parts && parts.error().code == errc::not_found) return size_t{0};
  if (!parts) return parts.error();
  size_t restored = 0;
  // Files are only appended to, so the order does not matter.
  for (const directory_entry& one : *parts) {
    if (file_number(one.name, ".log") == 0) continue;
    const std::string path = folder + "/" + one.name;
    const auto bytes = read_file(files, path);
    if (!bytes) return bytes.error();
    const auto found = decode_journal(*bytes);
    if (!found) return error{found.error().code, path + ": " + found.error().context};
    for (const auto& [target, entries] : *found)
      if (auto done = redo(files, root + "/" + std::string{target}, entries, reach, restored);
          !done)
        return done.error();
    if (auto done = files.remove(path); !done) return done.error();
  }
  if (auto done = files.sync_directory(folder); !done) return done.error();
  return restored;
}

void journal::offer(shared_file& target) {
  // A new file needs its own sync: its header is its identity.
  if (target.durable > 0 && target.end > target.durable
      && target.end - target.durable < max_entry_bytes && target.path.starts_with(root_))
    offered_.push_back(&target);
}

void journal::commit() {
  std::sort(offered_.begin(), offered_.end(),
            [](const shared_file* a, const shared_file* b) { return a->path < b->path; });
  offered_.erase(std::unique(offered_.begin(), offered_.end()), offered_.end());
  // The files of a failed attempt get their own syncs, and the journal's space is freed.
  if (offered_.size() > 1 && health_ && !is_distrusted_ && !noted(write_offered())) (void)clear();
  offered_.clear();
}

result<void> journal::noted(result<void> how) {
  if (how || !health_) return how;
  failure_ = how.error();
  if (how.error().code == errc::io_failed) health_ = how;
  return how;
}

result<void> journal::write_offered() {
  // The previous part is gone when this one is full.
  const uint64_t room = file_bytes_ - std::min(file_bytes_, current_.log.end);
  if (auto done = retire(previous_, previous_.covered.size() * room / file_bytes_); !done)
    return done;
  if (room == 0) previous_ = std::exchange(current_, {});
  shared_file& log = current_.log;
  if (!log.handle)
    if (auto done = begin_part(); !done) return done;
  entries_.clear();
  for (shared_file* target : offered_)
    if (auto done = add_entry(*target); !done) return done;
  // Zeros ahead: a sync of blocks that were written before changes no metadata.
  const uint64_t end = log.end + entries_.size();
  if (end > log.allocated) entries_.append(std::min({end, journal_step_bytes, file_bytes_}), '\0');
  if (auto done = write_part(*log.handle, log.end, entries_); !done) return done;
  log.allocated = std::max(log.allocated, log.end + entries_.size());
  log.end = end;
  if (auto done = log.sync(files_); !done) return done;
  for (shared_file* target : offered_)
    target->durable = target->end;
  return {};
}

result<void> journal::begin_part() {
  if (auto done = files_.make_directory(root_ + "/journal"); !done) return done;
  current_.salt = format::get<uint64_t>(random_bytes(sizeof(uint64_t)).data());
  std::string header{journal_magic};
  format::put_fixed(header, journal_format);
  format::put_fixed(header, journal_format); // the lowest format that a reader has to know
  format::put_fixed(header, current_.salt);
  format::put_fixed(header, crc32c(header));
  shared_file& log = current_.log;
  if (log.path.empty()) log.path = root_ + "/journal/" + std::to_string(++number_) + ".log";
  log.end = header.size();
  if (auto done = replace_file(files_, log.path, header); !done) return done;
  return log.open(files_);
}

/// Reads the bytes back from the system's cache, so that jobs need not keep them.
result<void> journal::add_entry(shared_file& target) {
  if (auto done = target.open(files_); !done) return done;
  const auto identity = identity_of(*target.handle);
  if (!identity) return identity.error();
  const auto bytes = read_part(*target.handle, target.durable, target.end - target.durable);
  if (!bytes) return bytes.error();
  if (auto done = target.check_unsynced(); !done) return done; // its own sync then fails
  std::string body;
  format::put_sized(body, std::string_view{target.path}.substr(root_.size() + 1));
  format::put_fixed(body, *identity);
  format::put_number(body, target.durable);
  body += *bytes;
  format::put_fixed(entries_, current_.salt);
  format::put_fixed(entries_, crc32c(body));
  format::put_fixed(entries_, static_cast<uint32_t>(body.size()));
  entries_ += body;
  covered_file& covered = current_.covered[target.path];
  if (covered.ranges.empty()) current_.unsynced.push_back(target.path);
  // A file is replaced only by a durable one.
  if (covered.ranges.empty() || covered.identity != *identity)
    covered = {target.handle, *identity, {}};
  if (covered.ranges.empty() || covered.ranges.back().end != target.durable)
    covered.ranges.push_back({target.durable, target.durable});
  covered.ranges.back().append(*bytes);
  return {};
}

result<void> journal::read_back(const std::string& path, file& in, const covered_file& covered) {
  const auto identity = identity_of(in);
  if (!identity) return identity.error();
  if (*identity != covered.identity) return {};
  for (const summed_range& range : covered.ranges)
    if (auto done = range.check(in, path); !done) return done;
  return {};
}

result<void> journal::sync_last(part& full, size_t count) {
  struct due_file {
    const std::string& path;
    std::shared_ptr<file> handle;
    bool was_closed;
  };
  std::vector<due_file> due;
  std::vector<file*> handles;
  size_t taken = 0;
  for (; taken < count; ++taken) {
    const std::string& path = full.unsynced[full.unsynced.size() - 1 - taken];
    // A descriptor reports an error once, and the stream's own one has to do that for the stream.
    const auto opened = files_.open(path);
    if (!opened && opened.error().code == errc::not_found) continue;
    if (!opened && taken == 0) return opened.error();
    if (!opened) break;
    due.push_back({path, *opened, full.covered.at(path).handle.expired()});
    handles.push_back(opened->get());
  }
  const bool was_distrusted = std::exchange(is_distrusted_, true); // also after an exception
  const std::vector<result<void>> results = files_.sync_all(handles);
  for (size_t i = 0; i < due.size(); ++i) {
    const auto& [path, handle, was_closed] = due[i];
    auto done =
        results[i] && was_closed ? read_back(path, *handle, full.covered.at(path)) : results[i];
    if (!done) return done;
  }
  is_distrusted_ = was_distrusted;
  for (; taken > 0; --taken, full.unsynced.pop_back())
    full.covered.at(full.unsynced.back()) = {};
  return {};
}

result<void> journal::retire(part& full, size_t left) {
  if (!health_ || full.log.path.empty()) return health_;
  while (full.unsynced.size() > left)
    if (auto done = sync_last(full, std::min(full.unsynced.size() - left, max_parallel_syncs));
        !done)
      return done;
  if (!full.unsynced.empty()) return {};
  if (auto done = remove_file(files_, full.log.path); !done) return done;
  full = {};
  return files_.sync_directory(root_ + "/journal");
}

result<void> journal::clear() {
  if (!health_) return health_;
  result<void> done;
  for (part* one : {&previous_, &current_})
    if (done && !is_distrusted_) done = noted(retire(*one, 0));
  return health_ && is_distrusted_ ? noted(replay()) : done;
}

result<void> journal::replay() {
  current_.log.close();
  previous_.log.close();
  if (auto done = replay_journal(files_, root_, replay_reach::to_end_of_files); !done)
    return done.error();
  current_ = previous_ = {};
  is_distrusted_ = false;
  return {};
}

bool journal::retire_some(size_t files) {
  if (is_distrusted_) return clear() && !is_empty();
  // The files of a part that takes entries would return to `unsynced`.
  if (previous_.log.path.empty()) previous_ = std::exchange(current_, {});
  const size_t left = previous_.unsynced.size() - std::min(files, previous_.unsynced.size());
  const bool is_done = static_cast<bool>(noted(retire(previous_, left)));
  return (is_distrusted_ ? static_cast<bool>(clear()) : is_done) && !is_empty();
}

result<void> journal::forget(const std::string& directory) {
  const std::string prefix = directory + "/";
  for (const part* one : {&previous_, &current_}) {
    const auto found = one->covered.lower_bound(prefix);
    if (found != one->covered.end() && found->first.starts_with(prefix)) return clear();
  }
  return {};
}

} // namespace troupe::storage
