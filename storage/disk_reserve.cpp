#include "storage/disk_reserve.hpp"

#include <algorithm>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr uint64_t most_spare_steps = 33;
constexpr uint64_t large_message_bytes = 2 << 20;

/// A file system that compresses cannot make it smaller.
std::string spare_noise(uint64_t offset, uint64_t size) {
  std::string bytes(size, '\0');
  char* const to = bytes.data();
  for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
    uint64_t word = (offset + at) * 0x9e3779b97f4a7c15;
    word = (word ^ (word >> 32)) * 0xd6e8feb86659fd93;
    format::put(to + at, word ^ (word >> 32));
  }
  return bytes;
}

} // namespace

disk_reserve::disk_reserve(file_system& files, std::string root, uint64_t step_bytes)
    : files_(files), root_(std::move(root)), path_(root_ + "/spare"), step_bytes_(step_bytes) {
  (void)remove_file(files_, path_); // if it stays, extend() replaces it
}

uint64_t disk_reserve::size_for(uint64_t stream_bytes, uint64_t step_bytes) {
  return std::min(1 + stream_bytes / 2 / step_bytes, most_spare_steps) * step_bytes;
}

result<void> disk_reserve::extend(uint64_t size, uint64_t given_back) {
  const auto opened = size_ == 0 ? files_.create(path_) : files_.open(path_);
  if (!opened) {
    if (opened.error().code == errc::not_found) size_ = 0;
    return opened.error();
  }
  if (auto done = (*opened)->allocate(size_, size - size_); !done) return done;
  // A test for room, which gives bytes back, has to write in any case.
  const bool is_reserved = given_back == 0 && (*opened)->has_reserved(size);
  for (uint64_t at = size_; at < size && !is_reserved; at += step_bytes_)
    if (auto done = write_part(**opened, at, spare_noise(at, step_bytes_)); !done) return done;
  size_ = size - given_back;
  return given_back > 0 ? (*opened)->truncate(size_) : result<void>{};
}

void disk_reserve::give_up() {
  is_full_ = true;
  size_ = 0;
  (void)remove_file(files_, path_);
  // A file system that copies on write frees the blocks with its next transaction.
  (void)files_.sync_directory(root_);
}

void disk_reserve::on_no_space() {
  const std::lock_guard lock(mutex_);
  if (!is_full_ && !extend(size_ + large_message_bytes, large_message_bytes)) give_up();
}

void disk_reserve::recover(uint64_t stream_bytes) {
  const std::lock_guard lock(mutex_);
  const uint64_t needed = size_for(stream_bytes, step_bytes_) + large_message_bytes;
  if (!is_full_ || files_.free_bytes(root_) < needed) return;
  if (extend(needed, large_message_bytes)) {
    granted_ = 0;
    is_full_ = false;
  } else {
    give_up();
  }
}

void disk_reserve::grow(uint64_t stream_bytes) {
  if (is_full_ || size_ >= size_for(stream_bytes, step_bytes_)) return;
  const std::lock_guard lock(mutex_);
  if (is_full_ || size_ >= size_for(stream_bytes, step_bytes_)) return;
  if (is_no_space(extend(size_for(stream_bytes, step_bytes_), 0))) give_up();
}

void disk_reserve::shrink(uint64_t stream_bytes) {
  const std::lock_guard lock(mutex_);
  if (!is_too_large(stream_bytes)) return;
  size_ = size_for(stream_bytes, step_bytes_);
  if (const auto opened = files_.open(path_)) (void)(*opened)->truncate(size_);
}

} // namespace troupe::storage
