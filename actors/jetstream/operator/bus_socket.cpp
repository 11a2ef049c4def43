#include "actors/jetstream/operator/bus_socket.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t bus_packet_bytes = 64 << 10, most_frame_bytes = std::size_t{256} << 20;

error bus_has_closed() { return {errc::io_failed, "the server has ended the connection"}; }

} // namespace

std::string encode_frame(const bus_frame& frame) {
  std::string out;
  codec::put_sized(out, encode_fields(frame));
  return out;
}

bus_socket::~bus_socket() { ::close(fd_); }

result<void> bus_socket::send_some(std::string_view& bytes) const {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd_, bytes.data(), std::min(bytes.size(), bus_packet_bytes),
                                MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0) return errno == EAGAIN || errno == EINTR ? result<void>{} : bus_has_closed();
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
  return {};
}

result<std::optional<bus_frame>> bus_socket::receive() {
  const error nonsense{errc::io_failed, "the server runs another release of Troupe"};
  while (true) {
    std::string_view rest = input_;
    const std::optional<std::uint64_t> size = codec::take_number(rest);
    if (size ? *size > most_frame_bytes : input_.size() > bus_packet_bytes) return nonsense;
    if (size && rest.size() >= *size) {
      std::optional<bus_frame> frame = decode_fields<bus_frame>(rest.substr(0, *size));
      if (!frame) return nonsense;
      input_.erase(0, input_.size() - rest.size() + *size);
      return frame;
    }
    const std::size_t had = input_.size();
    input_.resize(had + bus_packet_bytes);
    const ssize_t got = ::recv(fd_, input_.data() + had, bus_packet_bytes, MSG_DONTWAIT);
    const bool waits = got < 0 && (errno == EAGAIN || errno == EINTR);
    input_.resize(had + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (waits) return std::optional<bus_frame>{};
    if (got <= 0) return bus_has_closed();
  }
}

} // namespace troupe::jetstream
