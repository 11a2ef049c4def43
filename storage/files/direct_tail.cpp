#include "storage/files/direct_tail.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace troupe::storage {

direct_tail::direct_tail(file& cached, const std::string& path)
    : cached_(cached), fd_(::open(path.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC)) {}

direct_tail::~direct_tail() {
  if (fd_ >= 0) ::close(fd_);
}

bool direct_tail::append(std::span<const iovec> pieces, uint64_t offset) {
  constexpr size_t page = file::page_bytes;
  size_t used = offset % page;
  const uint64_t start = offset - used;
  if (std::exchange(end_, 0) != offset) {
    const auto got = cached_.read_at(pages_, used, start, wait_mode::may_wait);
    if (!got || *got != used) return false;
  }
  for (const iovec& piece : pieces) {
    if (piece.iov_len > sizeof pages_ - used) return false;
    std::memcpy(pages_ + used, piece.iov_base, piece.iov_len);
    used += piece.iov_len;
  }
  const iovec whole{pages_, (used + page - 1) / page * page};
  std::memset(pages_ + used, 0, whole.iov_len - used);
  const ssize_t written = ::pwritev(fd_, &whole, 1, static_cast<off_t>(start));
  if (written < 0 && errno == EINVAL) ::close(std::exchange(fd_, -1));
  if (std::cmp_not_equal(written, whole.iov_len)) return false;
  if (used >= page) std::memcpy(pages_, pages_ + used / page * page, used % page);
  end_ = start + used;
  return true;
}

} // namespace troupe::storage
