#include "storage/files/shared_file.hpp"

#include <algorithm>
#include <vector>

#include "protocol/compress/crc32c.hpp"

namespace troupe::storage {

void summed_range::append(std::string_view bytes) {
  sum = crc32c(bytes, sum);
  end += bytes.size();
}

result<void> summed_range::check(file& in, const std::string& path) const {
  constexpr uint64_t step_bytes = uint64_t{64} * 1024;
  uint32_t found = 0;
  for (uint64_t at = begin; at < end; at += step_bytes) {
    const auto bytes = read_part(in, at, std::min(step_bytes, end - at));
    if (!bytes) return bytes.error();
    found = crc32c(*bytes, found);
  }
  if (found == sum) return {};
  return error{errc::malformed, path + " has lost writes that were not synced yet"};
}

void shared_file::note_unsynced(uint64_t offset, std::span<const iovec> pieces) {
  zeros.end_run();
  if (unsynced_.end <= durable) {
    unsynced_ = {offset, offset};
    was_closed_ = false;
  }
  if (offset != unsynced_.end) return; // the write is repeated, or follows one that gets a sync
  for (const iovec& piece : pieces)
    unsynced_.append({static_cast<const char*>(piece.iov_base), piece.iov_len});
}

result<void> shared_file::check_unsynced() const {
  if (!was_closed_ || unsynced_.end <= durable) return {};
  return unsynced_.check(*handle, path);
}

result<void> shared_file::after_sync(const result<void>& how) {
  if (!how) return how;
  if (auto done = check_unsynced(); !done) return done;
  durable = end;
  return {};
}

result<void> shared_file::sync(file_system& files) {
  if (failed_sync_) return *failed_sync_;
  if (durable == end) return {};
  if (auto done = open(files); !done) return done;
  return after_sync(handle->sync_data());
}

bool sync_list::add(file_system& files, shared_file& one) {
  if (std::ranges::contains(files_, &one)) return false;
  system_ = &files;
  files_.push_back(&one);
  return true;
}

bool sync_list::sync() {
  std::erase_if(files_, [](const shared_file* one) { return !one->handle || one->failed_sync_; });
  if (files_.size() < 2) return true;
  static const auto unknown = std::make_shared<const error>(errc::io_failed, "a sync has thrown");
  std::vector<file*> handles;
  handles.reserve(files_.size());
  for (shared_file* one : files_) {
    handles.push_back(one->handle.get());
    one->failed_sync_ = unknown;
  }
  const std::vector<result<void>> results = system_->sync_all(handles);
  bool are_durable = true;
  for (size_t i = 0; i < files_.size(); ++i) {
    const result<void> how = files_[i]->after_sync(results[i]);
    files_[i]->failed_sync_ = how ? nullptr : std::make_shared<const error>(how.error());
    are_durable = are_durable && how;
  }
  return are_durable;
}

} // namespace troupe::storage
