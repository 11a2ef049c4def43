// The crowd of bench/mqtt: devices of MQTT 3.1.1 with persistent sessions, in one thread.
//
//   troupe-mqtt-crowd PORT DEVICES AT_ONCE tls|plain
//
// Each connects and subscribes to "dev/<number>" with QoS 1, and dials again after a failure.
// Unless all come at once, it leaves then. Prints the seconds, and how many found their session
// present.
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <deque>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "protocol/mqtt/wire.hpp"

namespace {

using crowd_clock = std::chrono::steady_clock;

/// A CONNACK and a SUBACK.
constexpr size_t answer_bytes = 9;

std::string greeting_of(size_t number) {
  std::string connect("\0\4MQTT\4\0\0\0", 10), subscribe("\0\1", 2);
  troupe::mqtt::append_data(connect, "device-" + std::to_string(number));
  troupe::mqtt::append_data(subscribe, "dev/" + std::to_string(number));
  subscribe += '\1';
  return std::string{'\x10', static_cast<char>(connect.size())} + connect + '\x82'
         + static_cast<char>(subscribe.size()) + subscribe;
}

class crowd {
public:
  crowd(uint16_t port, size_t devices, size_t at_once, bool has_tls)
      : address_{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}}, all_(devices),
        stays_(at_once >= devices),
        tls_(has_tls ? SSL_CTX_new(TLS_client_method()) : nullptr, SSL_CTX_free) {
    // With P-384, which some systems prefer, this one thread would be slower than the server.
    if (tls_) SSL_CTX_set1_groups_list(tls_.get(), "X25519");
    while (dialed_ < std::min(at_once, devices))
      dial(dialed_++);
  }

  /// Returns how many sessions were present. The latest event comes first: in their order, each
  /// device would wait for thousands of others, and all would miss the server's deadline.
  size_t run(crowd_clock::time_point end) {
    std::vector<epoll_event> events(all_.size());
    std::vector<size_t> ready;
    while (done_ < all_.size()) {
      const crowd_clock::time_point now = crowd_clock::now();
      if (now > end) throw std::runtime_error("only " + std::to_string(done_) + " devices are in");
      for (; !again_.empty() && again_.front().first <= now; again_.pop_front())
        dial(again_.front().second);
      const int count = ::epoll_wait(poll_, events.data(), static_cast<int>(events.size()),
                                     ready.empty() ? 100 : 0);
      for (int i = 0; i < count; ++i)
        ready.push_back(events[static_cast<size_t>(i)].data.u64);
      if (ready.empty()) continue;
      advance(ready.back());
      ready.pop_back();
    }
    return present_;
  }

private:
  struct device {
    int fd = -1;
    std::unique_ptr<SSL, decltype(&SSL_free)> tls{nullptr, SSL_free};
    std::string heard;
    bool has_greeted = false, is_in = false;
  };

  void dial(size_t number) {
    device& one = all_[number];
    one.fd = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (one.fd < 0) throw std::runtime_error("no descriptor is left");
    const linger resets{1, 0}; // 100,000 closed sockets would use up the ports
    ::setsockopt(one.fd, SOL_SOCKET, SO_LINGER, &resets, sizeof resets);
    static_cast<void>(
        ::connect(one.fd, reinterpret_cast<const sockaddr*>(&address_), sizeof address_));
    if (tls_) {
      one.tls.reset(SSL_new(tls_.get()));
      SSL_set_fd(one.tls.get(), one.fd);
      SSL_set_connect_state(one.tls.get());
    }
    epoll_event wanted{EPOLLIN | EPOLLOUT | EPOLLET, {.u64 = number}};
    ::epoll_ctl(poll_, EPOLL_CTL_ADD, one.fd, &wanted);
  }
  void hang_up(device& one) {
    ::close(one.fd);
    one = {};
  }
  static bool waits(const device& one, ssize_t outcome) {
    if (!one.tls) return outcome < 0 && errno == EAGAIN;
    const int why = SSL_get_error(one.tls.get(), static_cast<int>(outcome));
    return why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE;
  }
  /// Returns the outcome of the first call that has moved no byte; 1: the answer is whole.
  static ssize_t talk(device& one, size_t number) {
    if (!one.has_greeted) {
      const std::string bytes = greeting_of(number);
      const ssize_t sent =
          one.tls ? SSL_write(one.tls.get(), bytes.data(), static_cast<int>(bytes.size()))
                  : ::send(one.fd, bytes.data(), bytes.size(), 0);
      if (sent <= 0) return sent;
      one.has_greeted = true;
    }
    for (std::array<char, answer_bytes> block{}; one.heard.size() < answer_bytes;) {
      const ssize_t got = one.tls ? SSL_read(one.tls.get(), block.data(), block.size())
                                  : ::recv(one.fd, block.data(), block.size(), 0);
      if (got <= 0) return got;
      one.heard.append(block.data(), static_cast<size_t>(got));
    }
    return 1;
  }
  void advance(size_t number) {
    device& one = all_[number];
    if (one.fd < 0 || one.is_in) return;
    const ssize_t outcome = talk(one, number);
    if (outcome <= 0 && waits(one, outcome)) return;
    if (outcome <= 0 || one.heard[3] != 0 || one.heard[answer_bytes - 1] != 1) {
      ERR_clear_error();
      hang_up(one);
      again_.emplace_back(crowd_clock::now() + std::chrono::seconds(1), number);
      return;
    }
    ++done_;
    one.is_in = true;
    present_ += one.heard[2] != 0 ? 1U : 0U;
    if (stays_) ::epoll_ctl(poll_, EPOLL_CTL_DEL, one.fd, nullptr);
    else hang_up(one);
    if (dialed_ < all_.size()) dial(dialed_++);
  }

  sockaddr_in address_;
  std::vector<device> all_;
  bool stays_;
  std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> tls_;
  int poll_ = ::epoll_create1(0);
  std::deque<std::pair<crowd_clock::time_point, size_t>> again_;
  size_t dialed_ = 0, done_ = 0, present_ = 0;
};

} // namespace

int main(int count, char** arguments) try {
  if (count != 5)
    throw std::runtime_error("usage: troupe-mqtt-crowd PORT DEVICES AT_ONCE tls|plain");
  std::signal(SIGPIPE, SIG_IGN);
  const crowd_clock::time_point began = crowd_clock::now();
  crowd all(static_cast<uint16_t>(std::stoul(arguments[1])), std::stoul(arguments[2]),
            std::stoul(arguments[3]), std::string(arguments[4]) == "tls");
  const size_t present = all.run(began + std::chrono::minutes(5));
  std::cout << std::chrono::duration<double>(crowd_clock::now() - began).count() << ' ' << present
            << '\n';
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
