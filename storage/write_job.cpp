#include "storage/write_job.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/segment_format.hpp"

namespace troupe::storage {
namespace {

/// Space is asked for this much earlier than it is needed, so that removals can be written when the
/// disk is full.
constexpr uint64_t reserved_bytes = 32 * 1024;

} // namespace

result<void> erase(file_system& files, const message_bytes& message) {
  auto opened = files.open(message.path);
  if (!opened) return opened.error().code == errc::not_found ? result<void>{} : opened.error();
  file& in = **opened;
  std::string record(message.size, '\0');
  const auto got =
      in.read_at(record.data(), format::record_bytes, message.offset, wait_mode::may_wait);
  if (!got) return got.error();
  // The file may have been replaced by a copy without the message.
  const auto claim = format::claim_of(record);
  if (!claim || claim->size != message.size || claim->sequence != message.sequence) return {};
  format::blank_record(record);
  const iovec piece{record.data(), record.size()};
  if (auto done = in.write_at({&piece, 1}, message.offset); !done) return done;
  return in.sync_data();
}

result<void> write_job::allocate(shared_file& target, uint64_t end) {
  if (end + reserved_bytes <= target.allocated) return {};
  const uint64_t step = std::clamp<uint64_t>(end, 64 * 1024, 4 * 1024 * 1024);
  const uint64_t wanted = std::max(end + reserved_bytes, std::min(end + step, limit_));
  auto done = target.handle->allocate(target.allocated, wanted - target.allocated);
  if (done) {
    target.allocated = wanted;
    return done;
  }
  if (done.error().code != errc::limit_exceeded) return done;
  full_ = true;
  if (end <= target.allocated) return {};
  done = target.handle->allocate(target.allocated, end - target.allocated);
  if (done) target.allocated = end;
  return done;
}

result<void> write_job::write(const write_step& step) {
  shared_file& target = *step.target;
  if (step.create) {
    auto created = files_->create(target.path);
    if (!created) return created.error();
    target.handle = std::move(*created);
  }
  target.is_dirty = true;
  if (!step.seal)
    if (auto done = allocate(target, step.end); !done) return done;
  if (!step.pieces.empty())
    if (auto done = target.handle->write_at(step.pieces, step.offset); !done) return done;
  if (step.seal && target.allocated > step.end) {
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

result<void> write_job::sync() {
  for (const auto& target : syncs_)
    if (std::exchange(target->is_dirty, false))
      if (auto done = target->handle->sync_data(); !done) return done;
  return sync_directory_ ? files_->sync_directory(directory_) : result<void>{};
}

result<void> write_job::finish() {
  for (const auto& [from, to] : renames_)
    if (auto done = files_->rename(from, to); !done) return done;
  if (!renames_.empty())
    if (auto done = files_->sync_directory(directory_); !done) return done;
  // After the renames, since what is erased may stand in a copy.
  for (const message_bytes& message : erases_)
    if (auto done = erase(*files_, message); !done) return done;
  for (const std::string& path : removals_)
    if (auto done = files_->remove(path); !done && done.error().code != errc::not_found)
      return done;
  return {};
}

result<void> write_job::run() {
  if (auto done = write(); !done) return done;
  if (auto done = sync(); !done) return done;
  return finish();
}

} // namespace troupe::storage
