#include "storage/files/direct_tail.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace troupe::storage {
namespace {

size_t in_whole_pages(size_t bytes) {
  return (bytes + file::page_bytes - 1) / file::page_bytes * file::page_bytes;
}

/// The device was not asked, or has no room. Its own errors have many numbers.
bool is_refusal(int number) {
  return number == EINVAL || number == EINTR || number == ENOMEM || number == ENOSPC
         || number == EDQUOT || number == EFBIG;
}

} // namespace

direct_tail::direct_tail(file& cached, const std::string& path)
    : cached_(cached), fd_(::open(path.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC)) {}

direct_tail::~direct_tail() {
  if (fd_ >= 0) ::close(fd_);
}

bool direct_tail::write_pages(std::span<char> pages, uint64_t offset) {
  const iovec whole{pages.data(), pages.size()};
  const ssize_t written = ::pwritev(fd_, &whole, 1, static_cast<off_t>(offset));
  if (written < 0 && !is_refusal(errno)) has_failed_ = true;
  if (written < 0 && errno == EINVAL) ::close(std::exchange(fd_, -1));
  return std::cmp_equal(written, pages.size());
}

bool direct_tail::append(std::span<const iovec> pieces, size_t bytes, uint64_t offset) {
  constexpr size_t page = file::page_bytes, most_at_once = 2 << 20;
  size_t used = offset % page;
  uint64_t start = offset - used;
  if (std::exchange(end_, 0) != offset) {
    const auto got = cached_.read_at(pages_, used, start, wait_mode::may_wait);
    if (!got || *got != used) return false;
  }
  std::span<char> room{pages_};
  std::unique_ptr<char[]> large;
  if (used + bytes > room.size()) {
    const size_t size = std::min(in_whole_pages(used + bytes), most_at_once);
    size_t space = size + page;
    large = std::make_unique_for_overwrite<char[]>(space);
    void* first = large.get();
    room = {static_cast<char*>(std::align(page, size, first, space)), size};
    std::memcpy(room.data(), pages_, used);
  }
  for (const iovec& piece : pieces)
    for (std::string_view rest{static_cast<char*>(piece.iov_base), piece.iov_len}; !rest.empty();) {
      if (used == room.size()) {
        if (!write_pages(room, start)) return false;
        start += std::exchange(used, 0);
      }
      const size_t copied = rest.copy(&room[used], room.size() - used);
      rest.remove_prefix(copied);
      used += copied;
    }
  room = room.first(in_whole_pages(used));
  std::memset(room.data() + used, 0, room.size() - used);
  if (!write_pages(room, start)) return false;
  std::memmove(pages_, room.data() + used / page * page, used % page);
  end_ = start + used;
  return true;
}

} // namespace troupe::storage
