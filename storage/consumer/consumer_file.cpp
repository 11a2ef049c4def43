#include "storage/consumer/consumer_file.hpp"

#include <sodium.h>

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/consumer/consumer_changes.hpp"
#include "storage/consumer/consumer_format.hpp"
#include "storage/consumer/consumer_replay.hpp"

namespace troupe::storage {
namespace {

/// Space is allocated in such steps. No smaller log is replaced.
constexpr uint64_t step_bytes = 64 * 1024;

/// A smaller log takes no less of the disk.
constexpr uint64_t one_block_bytes = 4096;

uint64_t limit_after(uint64_t snapshot_bytes) { return std::max(step_bytes, 4 * snapshot_bytes); }

/// A snapshot's records end here, so that damage to one costs one consumer.
constexpr size_t snapshot_record_bytes = 64 * 1024;

/// The stream has nothing behind `last`: what was delivered there is unknown to it. True if that
/// changes anything.
bool forget_after(consumer_state& state, stream_seq last) {
  if (std::max(state.delivered.stream, state.ack_floor.stream) <= last) return false;
  while (!state.pending.empty() && state.pending.back().stream > last)
    state.pending.pop_back();
  state.delivered.stream = std::min(state.delivered.stream, last);
  state.ack_floor.stream = std::min(state.ack_floor.stream, last);
  if (state.pending.empty()) state.ack_floor = state.delivered;
  return true;
}

/// Calls `may_end_record` after each consumer, with true, and after each pending message.
template <class F>
void create_all(consumer_changes& changes, std::span<const stored_consumer> consumers,
                F&& may_end_record) {
  for (const stored_consumer& consumer : consumers) {
    const consumer_state& state = consumer.state;
    changes.create(consumer.number, consumer.name, consumer.config, consumer.created);
    changes.restart(consumer.number, state.ack_floor);
    for (const pending_message& message : state.pending) {
      changes.delivered(consumer.number, message);
      may_end_record(false);
    }
    changes.advance(consumer.number, state.delivered);
    may_end_record(true);
  }
}

} // namespace

std::string encode_consumers(std::span<const stored_consumer> consumers) {
  consumer_changes changes;
  create_all(changes, consumers, [](bool) {});
  return changes.take().erase(0, format::log_record_bytes);
}

std::string encode_snapshot(std::span<const stored_consumer> consumers, uint32_t salt,
                            const data_key* key, raft::log_position mark) {
  std::string log(format::log_header_bytes, '\0');
  consumer_changes changes;
  std::string record;
  bool needs_mark = mark != raft::log_position{};
  const auto add_record = [&] {
    format::seal_log_record(record, salt, 0, key);
    log += record;
  };
  create_all(changes, consumers, [&](bool ends_consumer) {
    if (!ends_consumer && changes.bytes() < snapshot_record_bytes) return;
    needs_mark |= changes.has_held_message();
    record = changes.take(std::move(record));
    if (!record.empty()) add_record();
  });
  if (needs_mark) {
    append_mark(record.assign(format::log_record_bytes, '\0'), mark);
    add_record();
  }
  format::log_header header;
  header.salt = salt;
  header.cipher = key != nullptr ? 1 : 0;
  header.snapshot_bytes = log.size();
  log.replace(0, format::log_header_bytes, format::encode_log_header(header));
  return log;
}

consumer_file::consumer_file(file_system& files, const std::string& directory)
    : files_(files), directory_(directory), path_(directory + "/consumers.log") {}

std::shared_ptr<consumer_file::life> consumer_file::new_life() const {
  auto fresh = std::make_shared<life>();
  fresh->path = path_;
  fresh->salt = randombytes_random();
  return fresh;
}

// Opening.

result<consumer_file::opened> consumer_file::open(file_system& files, const std::string& directory,
                                                  std::optional<stream_seq> last, data_key_ptr key,
                                                  extent_rule rule) {
  opened into;
  into.file.reset(new consumer_file{files, directory});
  into.file->key_ = std::move(key);
  if (rule != extent_rule::none) {
    const auto known = read_extent(files, directory);
    if (!known) return known.error();
    into.file->extent_ = known->consumers;
  }
  if (auto done = into.file->recover(into, last); !done) return done.error();
  (void)into.file->record_extent(true);
  return into;
}

/// The stream opens even if the disk has no room for the copy: an empty one is a report too.
void consumer_file::report_shortfall(opened& into, const std::string& log,
                                     const std::string& what) {
  into.notes.push_back(path_ + ": " + what);
  const std::string copy = path_ + ".damaged";
  if (!files_.open(copy) && !replace_file(files_, copy, log) && !replace_file(files_, copy, {})) {
    extent_.reset(); // the entry stays for the next start
    return;
  }
  (void)write_extent(files_, directory_, extent_.emplace());
}

result<void> consumer_file::recover(opened& into, std::optional<stream_seq> last) {
  now_ = new_life();
  const auto log = read_file(files_, path_);
  if (!log) {
    if (log.error().code != errc::not_found) return log.error();
    if (extent_ && extent_->durable > 0)
      report_shortfall(into, {}, "the file is missing: its consumers are lost");
    waiting_ = encode_snapshot({}, now_->salt, key_.get());
    now_->limit = limit_after(waiting_.size());
    return {};
  }
  consumer_replay replay;
  if (auto done = replay.run(*log, key_.get()); !done)
    return error{done.error().code, path_ + ": " + done.error().context};
  into.consumers = replay.take();
  into.may_shrink = log->size() > one_block_bytes;
  for (const std::string& note : replay.notes())
    into.notes.push_back(path_ + ": " + note);

  bool is_changed = replay.is_damaged();
  if (is_changed)
    if (auto done = replace_file(files_, path_ + ".damaged", *log); !done) return done;
  if (!is_changed && extent_ && extent_->salt == replay.header().salt
      && replay.end() < extent_->durable)
    report_shortfall(into, *log,
                     "only " + std::to_string(replay.end()) + " of "
                         + std::to_string(extent_->durable) + " bytes are left: changes are lost");
  // A damaged file lacks changes of entries before its mark, so it loses the mark.
  if (!last && !is_changed) into.mark = replay.mark();
  is_changed |= into.mark != replay.mark();
  for (stored_consumer& consumer : into.consumers)
    is_changed |= last && forget_after(consumer.state, *last);
  const format::log_header& header = replay.header();
  if (is_changed || (key_ && header.cipher == 0)) return replace(into);

  now_->end = replay.end();
  now_->durable = replay.durable();
  into.is_vouched = now_->is_vouched = now_->durable + format::log_record_bytes >= now_->end;
  now_->allocated = replay.is_torn() ? now_->end : log->size();
  now_->limit = limit_after(header.snapshot_bytes);
  now_->snapshot_bytes = header.snapshot_bytes;
  now_->salt = header.salt;
  now_->named = true;
  if (!replay.is_torn() && now_->durable >= now_->end) return {};
  const auto handle = files_.open(path_);
  if (!handle) return handle.error();
  // After a failed sync these bytes are readable, but only a new write brings them to the disk.
  const auto unsynced =
      std::string_view{*log}.substr(0, now_->end).substr(std::min(now_->durable, now_->end));
  const iovec piece{const_cast<char*>(unsynced.data()), unsynced.size()};
  if (auto done = write_part(**handle, now_->durable, unsynced); !done) return done;
  now_->note_unsynced(now_->durable, {&piece, 1});
  now_->close();
  if (!replay.is_torn()) return {};
  if (auto done = (*handle)->truncate(now_->end); !done) return done;
  return (*handle)->sync_data();
}

result<void> consumer_file::replace(const opened& content) {
  const std::string snapshot =
      encode_snapshot(content.consumers, now_->salt, key_.get(), content.mark);
  if (auto done = replace_file(files_, path_, snapshot); !done) return done;
  now_->end = now_->durable = now_->allocated = now_->snapshot_bytes = snapshot.size();
  now_->limit = limit_after(snapshot.size());
  now_->named = true;
  return {};
}

// Jobs.

bool consumer_file::wants_snapshot(shrinking shrinks) const {
  const uint64_t size = now_->end + waiting_.size();
  if (size > now_->limit) return true;
  if (shrinks == shrinking::none || size <= one_block_bytes) return false;
  return size > now_->snapshot_bytes * (shrinks == shrinking::fully ? 1 : 2);
}

result<consumer_file::written> consumer_file::write(std::string& record, shrinking shrinks) {
  if (!record.empty()) {
    format::seal_log_record(record, now_->salt, now_->durable, key_.get());
    waiting_ += record;
    record.clear();
  }
  if (now_->named)
    if (auto done = now_->open(files_); !done) return done.error();
  // One that has no name yet is still to replace the last one.
  if (now_->named && wants_snapshot(shrinks)) {
    const auto done = write_snapshot();
    if (!done && !is_no_space(done)) return done.error();
    if (!done) now_->limit = 2 * now_->end;
  }
  const auto done = append();
  if (is_no_space(done)) return written{nullptr, true};
  if (!done) return done.error();
  if (shrinks != shrinking::none && now_->allocated > now_->end)
    if (auto cut = now_->cut(); !cut) return cut.error();
  return written{now_, false, shrinks != shrinking::none};
}

result<std::string> consumer_file::snapshot_of_content(uint32_t salt) {
  std::string log(now_->end, '\0');
  const auto got = now_->handle->read_at(log.data(), log.size(), 0, wait_mode::may_wait);
  if (!got) return got.error();
  log.resize(*got);
  log += waiting_;
  consumer_replay replay;
  if (auto done = replay.run(log, key_.get()); !done) return done.error();
  const std::vector<stored_consumer> consumers = replay.take();
  // The owner's states are right, but the next start would not find them.
  if (replay.is_damaged() || replay.end() != log.size())
    return error{errc::malformed, path_ + " was damaged while it was in use"};
  return encode_snapshot(consumers, salt, key_.get(), replay.mark());
}

result<void> consumer_file::write_snapshot() {
  auto next = new_life();
  const auto content = snapshot_of_content(next->salt);
  if (!content) return content.error();
  const std::string& snapshot = *content;
  next->end = next->allocated = next->snapshot_bytes = snapshot.size();
  next->limit = limit_after(snapshot.size());
  auto created = files_.create(path_ + ".new");
  if (!created) return created.error();
  next->handle = std::move(*created);
  const iovec piece{const_cast<char*>(snapshot.data()), snapshot.size()};
  if (auto done = next->handle->write_at({&piece, 1}, 0); !done) {
    (void)files_.remove(path_ + ".new");
    return done;
  }
  now_ = std::move(next);
  waiting_.clear();
  return {};
}

result<void> consumer_file::append() {
  if (waiting_.empty()) return {};
  if (!now_->handle) {
    auto created = files_.create(path_ + ".new");
    if (!created) return created.error();
    now_->handle = std::move(*created);
  }
  const uint64_t end = now_->end + waiting_.size();
  if (end > now_->allocated) {
    const uint64_t wanted = (end / step_bytes + 1) * step_bytes;
    // Without room for a whole step there may be room for these bytes.
    auto done = now_->handle->allocate(now_->allocated, wanted - now_->allocated);
    if (!done && !is_no_space(done)) return done;
    now_->allocated = wanted;
  }
  const iovec piece{waiting_.data(), waiting_.size()};
  if (auto done = now_->handle->write_at({&piece, 1}, now_->end); !done) return done;
  now_->note_unsynced(now_->end, {&piece, 1});
  now_->end = end;
  now_->is_vouched = false;
  waiting_.clear();
  return {};
}

result<void> consumer_file::sync(const written& what, bool now) {
  return what.needs_sync(now) ? what.in->sync(files_) : result<void>{};
}

void consumer_file::list_sync(const written& what, bool now, sync_list& list) {
  if (what.needs_sync(now)) list.add(files_, *what.in);
}

/// Without a sync, and a failure is no error: a torn record is cut off.
void consumer_file::vouch() {
  if (now_->is_vouched || !now_->handle || now_->durable != now_->end) return;
  std::string record(format::log_record_bytes, '\0');
  format::seal_log_record(record, now_->salt, now_->durable, nullptr);
  if (!write_part(*now_->handle, now_->end, record)) return;
  const iovec piece{record.data(), record.size()};
  now_->note_unsynced(now_->end, {&piece, 1});
  now_->end += record.size();
  now_->allocated = std::max(now_->allocated, now_->end);
  now_->is_vouched = true;
}

result<void> consumer_file::finish(const written& what, bool vouches) {
  if (!what.in) return {};
  if (vouches && what.in == now_) vouch();
  if (what.closes) what.in->close();
  what.in->close_unless_permitted(files_, file_use::consumers);
  if (what.in->named) return {};
  if (auto done = files_.rename(path_ + ".new", path_); !done) return done;
  what.in->named = true;
  return files_.sync_directory(directory_);
}

result<void> consumer_file::record_extent(bool is_due) {
  if (!extent_ || !now_->named) return {};
  if (extent_->salt == now_->salt && (!is_due || now_->durable <= extent_->durable)) return {};
  extent_ = log_extent{now_->salt, now_->durable};
  return write_extent(files_, directory_, *extent_);
}

} // namespace troupe::storage
