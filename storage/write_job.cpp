#include "storage/write_job.hpp"

#include <algorithm>
#include <exception>
#include <string>
#include <utility>

#include "protocol/exception_text.hpp"
#include "storage/files/deferred_file.hpp"
#include "storage/group_commit.hpp"
#include "storage/journal.hpp"

namespace troupe::storage {
namespace {

/// Space is asked for this much earlier than it is needed, so that a full disk shows before a write
/// fails.
constexpr uint64_t reserved_bytes = 32 * 1024;
constexpr uint64_t least_step_bytes = 64 * 1024;

/// A start removes such a name.
std::string link_name(const shared_file& segment) { return segment.path + ".draft.tmp"; }

std::vector<iovec> part_of_pieces(std::span<const iovec> pieces, uint64_t from, uint64_t to) {
  std::vector<iovec> part;
  uint64_t at = 0;
  for (const iovec& piece : pieces) {
    const uint64_t begin = std::max(at, from), end = std::min(at + piece.iov_len, to);
    if (begin < end)
      part.push_back({static_cast<char*>(piece.iov_base) + (begin - at), end - begin});
    at += piece.iov_len;
  }
  return part;
}

} // namespace

result<void> write_job::allocate(shared_file& target, uint64_t end) {
  if (end + reserved_bytes <= target.allocated) return {};
  const auto allocate_to = [&](uint64_t size) -> result<void> {
    if (size <= target.allocated) return {};
    auto done = target.handle->allocate(target.allocated, size - target.allocated);
    if (done) target.allocated = size;
    else (void)target.handle->truncate(target.allocated); // a failed call keeps what it has got
    return done;
  };
  if (is_frugal_) return allocate_to(end);
  const uint64_t step = std::max(least_step_bytes, std::min(end, most_ahead_));
  auto done = allocate_to(std::max(end + reserved_bytes, std::min(end + step, limit_)));
  if (is_no_space(done) && step > least_step_bytes) done = allocate_to(end + least_step_bytes);
  if (!is_no_space(done)) return done;
  full_ = true;
  return allocate_to(end);
}

bool write_job::link_draft(const write_step& step) {
  if (adopted_ != nullptr) return true; // the write is repeated
  auto content = step.drafted->take(step.outline);
  if (!content || !files_->system->link(content->path, link_name(*step.target))) return false;
  step.target->handle = std::move(content->handle);
  adopted_ = step.target.get();
  return true;
}

result<void> write_job::complete_draft(const write_step& step) {
  shared_file& target = *step.target;
  for (const auto& [from, to] :
       {std::pair{uint64_t{0}, uint64_t{format::header_bytes}}, {step.outline.end, step.end}})
    if (auto done = target.handle->write_at(part_of_pieces(step.pieces, from, to), from); !done)
      return done;
  target.allocated = target.end = step.end;
  return {};
}

result<void> write_job::write(const write_step& step) {
  if (step.drafted && link_draft(step)) return complete_draft(step);
  shared_file& target = *step.target;
  if (step.create) {
    auto created = files_->system->create(target.path);
    if (!created) return created.error();
    target.handle = std::move(*created);
    target.allocated = 0;
  }
  if (auto done = target.open(*files_->system); !done) return done;
  if (has_messages_ && step.most_ahead > 0)
    if (auto done = allocate(target, step.end); !done) return done;
  if (!step.pieces.empty())
    if (auto done = target.handle->write_at(step.pieces, step.offset); !done) return done;
  if (leaves_unsynced_ && !step.pieces.empty()) target.note_unsynced(step.offset, step.pieces);
  target.end = step.end;
  target.allocated = std::max(target.allocated, target.end);
  return target.allocated - target.end > step.most_ahead ? target.cut() : result<void>{};
}

result<void> write_job::write() {
  if (cold_)
    if (auto done = cold_->run(*files_); !done) return done;
  if (saved_ids_ && saved_ids_->is_first)
    if (auto done = id_files_->create(); !done) return done;
  for (const write_step& step : writes_)
    if (auto done = write(step); !done) return done;
  return {};
}

void write_job::offer(journal& shared) {
  for (const auto& target : syncs_)
    if (target.get() == active_) shared.offer(*target);
}

result<void> write_job::prepare_sync(sync_list& list) {
  for (const auto& target : syncs_) {
    const uint64_t bytes = target->end - target->durable;
    if (bytes == 0 || !list.add(*files_->system, *target)) continue;
    if (auto done = target->open(*files_->system); !done) return done;
    if (most_ahead_ == 0 || target.get() != active_) continue;
    if (auto done = target->zeros.before_sync(*files_->system, *target->handle, bytes, target->end,
                                              target->allocated);
        !done)
      return done;
  }
  return {};
}

result<void> write_job::sync() {
  for (const auto& target : syncs_)
    if (auto done = target->sync(*files_->system); !done) return done;
  // Only now: a start cuts an unfinished job off, and the log still needs those bytes.
  if (adopted_ != nullptr)
    if (auto done = files_->system->rename(link_name(*adopted_), adopted_->path); !done)
      return done;
  return sync_directory_ ? files_->system->sync_directory(files_->directory) : result<void>{};
}

void write_job::close_files() {
  const auto release = [&](shared_file& target) {
    if (&target == active_) target.close_unless_permitted(*files_->system, file_use::appending);
    else target.close();
  };
  for (const write_step& step : writes_)
    release(*step.target);
  for (const auto& target : syncs_)
    release(*target);
}

result<void> write_job::finish() {
  close_files();
  for (const auto& one : std::exchange(kept_, {}))
    one->keep_open();
  if (saved_ids_)
    if (auto done = id_files_->save(*saved_ids_); !done) return done;
  file_system& system = *files_->system;
  for (const auto& [from, to] : renames_)
    if (auto done = system.rename(from, to); !done) return done;
  if (!renames_.empty())
    if (auto done = system.sync_directory(files_->directory); !done) return done;
  if (!erases_.empty() && journal_ != nullptr)
    if (auto done = journal_->forget(files_->directory); !done) return done;
  // After the renames, since what is erased may stand in a copy.
  for (const message_bytes& message : erases_)
    if (auto done = erase(*files_, message, message.segment == open_segment_); !done) return done;
  for (const std::string& path : removals_)
    if (auto done = remove_file(system, path); !done) return done;
  if (extent_) extent_outcome_ = write_extent(system, files_->directory, *extent_);
  if (parks_extent_) park_extent(system, files_->directory);
  return id_files_ ? id_files_->catch_up() : result<void>{};
}

void write_job::abandon() {
  active_ = nullptr;
  close_files();
  // The stream's next opening completes the erasure, which a replay of the journal would undo.
  if (erases_.empty() || journal_ == nullptr) return;
  try {
    (void)journal_->forget(files_->directory);
  } catch (...) {
    journal_->give_up(exception_text(std::current_exception()));
  }
}

result<void> write_job::run() {
  commit_lane lane;
  commit_entry alone{.lane = &lane, .messages = this};
  commit_group({&alone, 1});
  return alone.how;
}

} // namespace troupe::storage
