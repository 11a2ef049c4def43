#include "http/monitor_server.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <exception>
#include <thread>
#include <utility>
#include <vector>

#include "actors/observe/logger.hpp"
#include "actors/reactor/descriptor_reserve.hpp"
#include "actors/reactor/fault_targets.hpp"
#include "actors/reactor/listening_socket.hpp"
#include "http/monitor_connection.hpp"

namespace troupe::http {

namespace {

constexpr int accepts_per_round = 64;
constexpr std::chrono::milliseconds accept_pause{100}; // out of descriptors: look again a little later

using clock = monitor_connection::clock;

} // namespace

struct monitor_server::impl {
  impl(monitor_config c, handler h)
      : config(std::move(c)), answer([this, page = std::move(h)](const page_call& call) {
          if (fails_next.exchange(false)) throw injected_failure();
          return page(call);
        }),
        wake(std::make_shared<wake_up>()), shared{config, answer, wake} {}
  ~impl() {
    if (listener.fd >= 0) ::close(listener.fd);
  }

  void run();
  void wait();
  void serve();
  void accept();
  void make_room();
  /// Runs it and returns its answer; false when it throws, which is told.
  template <class F>
  bool contained(F&& part);

  std::atomic<bool> fails_next{false};
  const monitor_config config;
  const handler answer;
  const std::shared_ptr<wake_up> wake;
  connection_context shared;
  listening_socket listener;
  std::vector<std::unique_ptr<monitor_connection>> connections;
  std::vector<pollfd> watched;  // the wake-up, the listener, then the connections in their order
  clock::time_point accepts_from;
  std::atomic<bool> stopping{false};
  std::thread thread;
};

void monitor_server::impl::run() {
  while (!stopping)
    contained([this] {
      wait();
      serve();
      if (watched[1].revents != 0) accept();
      return true;
    });
  connections.clear();
}

void monitor_server::impl::wait() {
  const auto now = clock::now();
  auto until = clock::time_point::max();
  watched.assign(2, pollfd{wake->fd(), POLLIN, 0});
  if (accepts_from <= now) watched[1].fd = listener.fd;
  else watched[1].fd = -1, until = accepts_from;
  for (auto& one : connections) {
    const short events = one->events();
    // Without events it would still tell of a hang-up, again and again.
    watched.push_back({events == 0 ? -1 : one->fd(), events, 0});
    until = one->is_ready() ? now : std::min(until, one->deadline());
  }
  int timeout = -1;
  if (until != clock::time_point::max())
    timeout = static_cast<int>(std::max<int64_t>(0, std::chrono::ceil<std::chrono::milliseconds>(until - now).count()));
  if (::poll(watched.data(), watched.size(), timeout) < 0)
    for (auto& one : watched) one.revents = 0;
  if (watched[0].revents != 0) wake->heard();
}

void monitor_server::impl::serve() {
  for (size_t i = 0; i < connections.size() && !stopping; ++i) {
    auto& one = connections[i];
    const bool late = clock::now() >= one->deadline();
    if (!late && watched[i + 2].revents == 0 && !one->is_ready()) continue;
    // What a page throws ends this connection; the monitor goes on.
    if (!contained([&] { return late ? one->time_out() : one->advance(); })) one.reset();
  }
  std::erase(connections, nullptr);
}

template <class F>
bool monitor_server::impl::contained(F&& part) {
  std::string why = "unknown exception";
  try {
    return part();
  } catch (const std::exception& e) {
    why = e.what();
  } catch (...) {
  }
  log::error("Monitoring: a request failed: {}", why);
  if (config.on_failure) config.on_failure(why);
  return false;
}

void monitor_server::impl::accept() {
  for (int i = 0; i < accepts_per_round; ++i) {
    sockaddr_storage from{};
    const int fd = accept_outside_reserve(listener.fd, from, accepted_for::monitoring);
    if (fd < 0) {
      const bool lasting = errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM;
      if (lasting) accepts_from = clock::now() + accept_pause;
      return;
    }
    const int on = 1;
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    tls_context_ptr tls = config.tls ? config.tls() : nullptr;
    if (config.tls && !tls) {
      ::close(fd);
      continue;
    }
    make_room();
    connections.push_back(
      std::make_unique<monitor_connection>(fd, address_of(from), std::move(tls), shared));
  }
}

/// The one without traffic for the longest time goes.
void monitor_server::impl::make_room() {
  if (connections.size() < config.connections_max || connections.empty()) return;
  connections.erase(std::min_element(connections.begin(), connections.end(), [](const auto& a, const auto& b) {
    return a->last_active() < b->last_active();
  }));
}

monitor_server::monitor_server(monitor_config config, pages& from) {
  auto routes = std::make_shared<router>(from, config.base_path);
  impl_ = std::make_unique<impl>(std::move(config), [routes](const page_call& call) {
    return routes->handle(call.target, call.accept);
  });
}

monitor_server::monitor_server(monitor_config config, handler answer)
    : impl_(std::make_unique<impl>(std::move(config), std::move(answer))) {}

monitor_server::~monitor_server() { stop(); }

result<void> monitor_server::start() {
  auto bound = listen_tcp(impl_->config.host, impl_->config.port);
  if (!bound) return bound.error();
  impl_->listener = *bound;
  impl_->thread = std::thread([this] { impl_->run(); });
  return {};
}

int monitor_server::port() const { return impl_->listener.port; }

void monitor_server::fail_next_request() { impl_->fails_next = true; }

void monitor_server::stop() {
  if (!impl_->thread.joinable()) return;
  impl_->stopping = true;
  impl_->wake->ring();
  impl_->thread.join();
  ::close(std::exchange(impl_->listener.fd, -1));
}

} // namespace troupe::http
