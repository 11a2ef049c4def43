// Descriptors that no incoming connection gets, so that streams can always open their files.
//
// The system hands out the lowest free number. Listeners take only numbers below the reserve, and
// leave further connections waiting in the backlog.
//
// Thread: any.
#pragma once

#include <sys/socket.h>

#include <cstddef>
#include <cstdint>

namespace troupe {

/// The reserve holds while such an object exists.
class descriptor_reserve {
public:
  /// Takes `wanted`, or a quarter of the process's limit if that is less.
  explicit descriptor_reserve(size_t wanted);
  ~descriptor_reserve();
  descriptor_reserve(const descriptor_reserve&) = delete;
  descriptor_reserve& operator=(const descriptor_reserve&) = delete;

  size_t size() const { return size_; }

private:
  size_t size_;
};

size_t reserved_descriptors();

enum class accepted_for : uint8_t {
  messaging,
  monitoring, // may use an eighth of the reserve, to show what is wrong
};

/// accept4() of a non-blocking socket; fails with EMFILE in front of the reserve.
int accept_outside_reserve(int listener, sockaddr_storage& from, accepted_for use);

} // namespace troupe
