#include "storage/files/shared_file.hpp"

#include <algorithm>

#include "protocol/compress/crc32c.hpp"

namespace troupe::storage {

void shared_file::note_unsynced(uint64_t offset, std::span<const iovec> pieces) {
  if (unsynced_.end <= durable) unsynced_ = {offset, offset};
  if (offset != unsynced_.end) return; // the write is repeated, or follows one that gets a sync
  for (const iovec& piece : pieces) {
    unsynced_.sum =
        crc32c({static_cast<const char*>(piece.iov_base), piece.iov_len}, unsynced_.sum);
    unsynced_.end += piece.iov_len;
  }
}

result<void> shared_file::check_unsynced() const {
  constexpr uint64_t step_bytes = uint64_t{64} * 1024;
  if (!unsynced_.was_closed || unsynced_.end <= durable) return {};
  uint32_t sum = 0;
  for (uint64_t at = unsynced_.begin; at < unsynced_.end; at += step_bytes) {
    const auto bytes = read_part(*handle, at, std::min(step_bytes, unsynced_.end - at));
    if (!bytes) return bytes.error();
    sum = crc32c(*bytes, sum);
  }
  if (sum == unsynced_.sum) return {};
  return error{errc::malformed, path + " has lost writes that were not synced yet"};
}

result<void> shared_file::sync(file_system& files) {
  if (durable == end) return {};
  if (auto done = open(files); !done) return done;
  if (auto done = handle->sync_data(); !done) return done;
  if (auto done = check_unsynced(); !done) return done;
  durable = end;
  return {};
}

} // namespace troupe::storage
