#include "storage/log/log_part.hpp"

#include <algorithm>
#include <string>

namespace troupe::storage {

result<void> log_part::sync() {
  if (auto done = handle->sync_data(); !done) return error{errc::io_failed, done.error().context};
  synced_size = allocated;
  unsynced = 0;
  return {};
}

result<void> log_part::allocate(file_system& files, uint64_t size) {
  if (is_spoiled)
    if (auto done = cut(); !done) return done;
  if (size <= allocated) return {};
  if (size > log_format::most_part_bytes) return error{errc::limit_exceeded, path + " is full"};
  if (auto done = handle->allocate(allocated, size - allocated); !done) {
    (void)handle->truncate(allocated); // a failed call keeps what it has got
    return done;
  }
  const auto grown = handle->size();
  if (!grown) return grown.error();
  if (*grown < size) { // this file system reserves nothing
    if (files.free_bytes(path) < size - end)
      return error{errc::limit_exceeded, "no space left for " + path};
    if (auto done = handle->truncate(size); !done) return done;
  }
  allocated = size;
  return {};
}

result<void> log_part::append(file_system& files, std::span<const iovec> pieces, uint64_t bytes,
                              bool is_lazy) {
  if (synced_size < end + bytes + log_format::sector_bytes)
    if (auto done = sync(); !done) return done;
  if (is_lazy) zeros.end_run();
  else if (auto done = zeros.before_sync(files, *handle, bytes, end + bytes, allocated); !done)
    return done;
  const bool is_one_call = !is_lazy && unsynced == 0 && end + bytes + file::page_bytes <= allocated;
  if (auto done = is_one_call ? handle->append_durably(pieces, end) : handle->write_at(pieces, end);
      !done) {
    is_spoiled = true;
    return done;
  }
  end += bytes;
  if (is_lazy) unsynced += bytes;
  else if (is_one_call) synced_size = allocated;
  else return sync();
  return {};
}

result<void> log_part::cut() {
  const auto clear_head = [&]() -> result<void> {
    auto done = write_part(*handle, end, std::string(log_format::sector_bytes, '\0'));
    return done ? sync() : done;
  };
  // The head goes first, or it would announce a frame beyond the end of the file. A full file
  // system that copies on write forces the other order; a crash in between then counts as damage.
  auto cleared = is_spoiled ? clear_head() : result<void>{};
  if (!cleared && !is_no_space(cleared)) return cleared;
  const uint64_t size = end + log_format::sector_bytes;
  if (auto done = handle->truncate(size); !done) return done;
  allocated = size;
  synced_size = std::min(synced_size, size);
  zeros.forget();
  if (!is_spoiled) return {};
  auto done = cleared ? sync() : clear_head();
  is_spoiled = !done;
  return done;
}

result<void> log_part::sync_again(uint64_t offset) {
  const auto bytes = read_part(*handle, offset, end - offset);
  if (!bytes) return bytes.error();
  if (auto done = write_part(*handle, offset, *bytes); !done && !is_no_space(done)) return done;
  return sync();
}

} // namespace troupe::storage
