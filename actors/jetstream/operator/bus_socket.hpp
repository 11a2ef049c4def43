// The frames between an operator's command and its server, on a socket of packets.
//
// Safe on any bytes. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe::jetstream {

struct bus_frame {
  enum class kind : std::uint8_t {
    accounts = 0, // asks for those with streams; `done` has their names in `body`
    enter = 1,    // the account `body`, with a subscription to `subject`
    message = 2,  // in either direction
    done = 3,     // answers all but a message; `subject` has the reason of a refusal
    listen = 4,   // subscribes to `subject`, which replaces that of the last `listen`
  };
  kind what{};
  std::string subject{}, reply{}, headers{}, body{};
};

/// The `body` of the `done` for an `enter`: the server's word that no client can read along.
inline constexpr std::string_view private_session = "private";

void fields(auto& io, bus_frame& x) { io(x.what, x.subject, x.reply, x.headers, x.body); }

/// With its size in front.
std::string encode_frame(const bus_frame& frame);

class bus_socket {
public:
  /// Owns the descriptor.
  explicit bus_socket(int fd) : fd_(fd) {}
  ~bus_socket();
  bus_socket(const bus_socket&) = delete;
  bus_socket& operator=(const bus_socket&) = delete;

  int fd() const { return fd_; }
  // Neither waits. An error: the other end has closed, or sent nonsense.
  /// Takes from `bytes` what the socket has room for.
  result<void> send_some(std::string_view& bytes) const;
  /// Nothing: no whole frame has come yet.
  result<std::optional<bus_frame>> receive();

private:
  int fd_;
  std::string input_;
};

} // namespace troupe::jetstream
