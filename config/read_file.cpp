#include "config/read_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "protocol/rollback.hpp"
#include "protocol/system_error.hpp"

namespace troupe::config {

result<secret_bytes> read_file(const std::string& path, size_t max_bytes, read_rules rules) {
  const auto failed = [&](errc code, const char* call, const std::string& cause) {
    return error{code, rules.names_path ? std::format("{} {}: {}", call, path, cause) : cause};
  };
  const int fd =
      ::open(path.c_str(), O_RDONLY | O_CLOEXEC | (rules.follows_symlink ? 0 : O_NOFOLLOW));
  if (const int cause = errno; fd < 0)
    return failed(cause == ENOENT ? errc::not_found : errc::io_failed, "open",
                  system_error_text(cause));
  const rollback close_file([fd] { ::close(fd); });
  constexpr size_t first_bytes = 4096;
  secret_bytes bytes;
  for (size_t size = 0; size <= max_bytes;) {
    if (size == bytes.size()) bytes.resize(std::min(2 * size + first_bytes, max_bytes + 1));
    const ssize_t got = ::read(fd, bytes.data() + size, bytes.size() - size);
    if (got == 0) {
      bytes.resize(size);
      return bytes;
    }
    if (got > 0) size += static_cast<size_t>(got);
    else if (errno != EINTR) return failed(errc::io_failed, "read", system_error_text(errno));
  }
  return failed(errc::limit_exceeded, "read",
                std::format("file too large: the limit is {} bytes", max_bytes));
}

} // namespace troupe::config
