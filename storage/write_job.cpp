#include "storage/write_job.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/files/deferred_file.hpp"
#include "storage/group_commit.hpp"
#include "storage/journal.hpp"

namespace troupe::storage {
namespace {

/// Space is asked for this much earlier than it is needed, so that a full disk shows before a write
/// fails.
constexpr uint64_t reserved_bytes = 32 * 1024;
constexpr uint64_t least_step_bytes = 64 * 1024;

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

/// The sync of a block that was written before changes no metadata, which on a journaling file
/// system saves a second flush.
result<void> write_job::write_zeros_ahead(shared_file& target) {
  static const std::string zeros(least_step_bytes, '\0');
  const uint64_t from = std::max(target.zeroed, target.end);
  if (from >= target.end + zeros.size() / 8 || from >= target.allocated) return {};
  const auto part = std::string_view{zeros}.substr(0, target.allocated - from);
  target.zeroed = from + part.size();
  const auto done = write_part(*target.handle, from, part);
  return is_no_space(done) ? result<void>{} : done;
}

result<void> write_job::write(const write_step& step) {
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
  if (target.allocated - target.end > step.most_ahead) return target.cut();
  return zeros_ahead_ && &target == active_ ? write_zeros_ahead(target) : result<void>{};
}

result<void> write_job::write() {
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

result<void> write_job::sync() {
  for (const auto& target : syncs_)
    if (auto done = target->sync(*files_->system); !done) return done;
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
    if (auto done = erase(*files_, message); !done) return done;
  for (const std::string& path : removals_)
    if (auto done = remove_file(system, path); !done) return done;
  if (extent_) extent_outcome_ = write_extent(system, files_->directory, *extent_);
  if (parks_extent_) park_extent(system, files_->directory);
  return id_files_ ? id_files_->catch_up() : result<void>{};
}

void write_job::abandon() {
  active_ = nullptr;
  close_files();
}

result<void> write_job::run() {
  commit_lane lane;
  commit_entry alone{.lane = &lane, .messages = this};
  commit_group({&alone, 1});
  return alone.how;
}

} // namespace troupe::storage
