#include "storage/write_job.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/journal.hpp"

namespace troupe::storage {
namespace {

/// Space is asked for this much earlier than it is needed, so that removals can be written when the
/// disk is full.
constexpr uint64_t reserved_bytes = 32 * 1024;
/// A disk that was full counts as full until it has room for a large message.
constexpr uint64_t probed_bytes = 2 * 1024 * 1024;

} // namespace

result<void> write_job::allocate(shared_file& target, uint64_t end) {
  const uint64_t ahead = probes_ ? probed_bytes : reserved_bytes;
  if (end + ahead <= target.allocated) return {};
  const uint64_t step = std::clamp<uint64_t>(end, 64 * 1024, 4 * 1024 * 1024);
  const uint64_t wanted = std::max(end + ahead, std::min(end + step, limit_));
  auto done = target.handle->allocate(target.allocated, wanted - target.allocated);
  if (done) {
    target.allocated = wanted;
    return done;
  }
  if (done.error().code != errc::limit_exceeded) return done;
  full_ = true;
  if (has_messages_) end += reserved_bytes / 2;
  if (end <= target.allocated) return {};
  done = target.handle->allocate(target.allocated, end - target.allocated);
  if (done) target.allocated = end;
  return done;
}

result<void> write_job::write(const write_step& step) {
  shared_file& target = *step.target;
  if (step.create) {
    auto created = files_->system->create(target.path);
    if (!created) return created.error();
    target.handle = std::move(*created);
  }
  if (auto done = target.open(*files_->system); !done) return done;
  if (!step.seal)
    if (auto done = allocate(target, step.end); !done) return done;
  if (!step.pieces.empty())
    if (auto done = target.handle->write_at(step.pieces, step.offset); !done) return done;
  target.end = step.end;
  if (step.seal) {
    target.allocated = step.end;
    return target.handle->truncate(step.end);
  }
  return {};
}

result<void> write_job::write() {
  for (const write_step& step : writes_)
    if (auto done = write(step); !done) return done;
  return {};
}

void write_job::offer(journal& shared) {
  journal_ = &shared;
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
  return {};
}

result<void> write_job::run() {
  if (auto done = write(); !done) return done;
  if (auto done = sync(); !done) return done;
  return finish();
}

} // namespace troupe::storage
