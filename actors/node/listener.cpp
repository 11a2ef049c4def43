#include "actors/node/listener.hpp"

#include <caf/send.hpp>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <string_view>

#include "actors/observe/logger.hpp"
#include "actors/reactor/descriptor_reserve.hpp"
#include "actors/reactor/listening_socket.hpp"
#include "protocol/host_port.hpp"
#include "protocol/system_error.hpp"

namespace troupe {

namespace {

constexpr int accepts_per_event = 64;

bool is_on_loopback(const sockaddr_storage& a) {
  if (a.ss_family == AF_INET)
    return ntohl(reinterpret_cast<const sockaddr_in&>(a).sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
  auto& v6 = reinterpret_cast<const sockaddr_in6&>(a).sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&v6) || (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == IN_LOOPBACKNET);
}

bool same_address(const sockaddr_storage& a, const sockaddr_storage& b) {
  if (a.ss_family != b.ss_family) return false;
  if (a.ss_family == AF_INET)
    return reinterpret_cast<const sockaddr_in&>(a).sin_addr.s_addr
           == reinterpret_cast<const sockaddr_in&>(b).sin_addr.s_addr;
  return IN6_ARE_ADDR_EQUAL(&reinterpret_cast<const sockaddr_in6&>(a).sin6_addr,
                            &reinterpret_cast<const sockaddr_in6&>(b).sin6_addr);
}

/// Whoever reaches the machine by one of its own addresses has that address too.
bool is_local(int fd, const sockaddr_storage& from) {
  if (is_on_loopback(from)) return true;
  sockaddr_storage own{};
  socklen_t bytes = sizeof own;
  return ::getsockname(fd, reinterpret_cast<sockaddr*>(&own), &bytes) == 0 && same_address(own, from);
}

} // namespace

bool paces(int listener) {
  char name[16] = {}; // TCP_CA_NAME_MAX
  socklen_t bytes = sizeof name - 1;
  return ::getsockopt(listener, IPPROTO_TCP, TCP_CONGESTION, name, &bytes) == 0
         && std::strncmp(name, "bbr", 3) == 0;
}

void unpace_local(int fd, const sockaddr_storage& from) {
  // Every kernel has it and lets everybody take it. Where it is refused, the connection is as it was.
  constexpr std::string_view unpaced = "reno";
  if (is_local(fd, from))
    ::setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, unpaced.data(), unpaced.size());
}

result<bound_socket> listen_on(const std::string& host, int port, listening when) {
  auto bound = bind_socket(host, port, when);
  if (bound) return bound;
  const int shown = port == -1 ? 0 : port;
  return error{bound.error().code, "Error listening on port: " + join_host_port(host, shown)
                                     + ", \"" + bound.error().context + "\""};
}

result<void> open_ports(const std::vector<bound_socket>& sockets) {
  for (const bound_socket& socket : sockets)
    if (auto ok = begin_listening(socket.fd, socket.host, socket.port); !ok) return ok;
  return {};
}

result<bound_socket> bind_socket(const std::string& host, int port, listening when) {
  auto bound = listen_tcp(host, port, when);
  if (!bound) return bound.error();
  return bound_socket{bound->fd, host, bound->port, listener_kind::client};
}

listener_actor::listener_actor(caf::actor_config& cfg, bound_socket socket,
                               std::vector<hub_handle> hubs)
    : pinned(cfg),
      socket_(std::move(socket)),
      paces_(paces(socket_.fd)),
      hubs_(std::move(hubs)),
      retry_(retry, this),
      started_(steady_now()) {}

listener_actor::~listener_actor() {
  if (socket_.fd >= 0) ::close(socket_.fd);
}

listener_actor::behavior_type listener_actor::make_behavior() {
  slot_ = home().watch(socket_.fd, EPOLLIN, this, this);
  return {
    [this](const stop_listening&) { stop(); },
    [this](const describe_query&) {
      auto answer = std::make_shared<observe::actor_snapshot>();
      answer->kind = "listener";
      answer->name = join_host_port(socket_.host, socket_.port);
      if (socket_.kind != listener_kind::client)
        answer->name = names_of(socket_.kind).in_monitoring + (" " + answer->name);
      answer->state = socket_.fd >= 0 ? "running" : "stopped";
      answer->last_error = last_error_;
      answer->uptime = steady_now() - started_;
      return answer;
    },
  };
}

std::string listener_actor::fault_label() const {
  if (socket_.fd < 0) return {};
  const std::string address = join_host_port(socket_.host, socket_.port);
  if (socket_.kind == listener_kind::client) return "client " + address;
  return names_of(socket_.kind).in_monitoring + (" " + address);
}

void listener_actor::on_exit() {
  stop();
  hubs_.clear();
}

void listener_actor::stop() {
  if (socket_.fd < 0) return;
  retry_.cancel();
  home().unwatch(slot_);
  ::close(socket_.fd);
  socket_.fd = -1;
}

void listener_actor::on_io(uint32_t) {
  const busy_scope busy(*this);
  try {
    for (int i = 0; i < accepts_per_event && accept_one(); ++i) {
    }
  } catch (...) {
    // Its address is free when another takes its place.
    stop();
    end_with(error_of(std::current_exception()));
  }
}

bool listener_actor::accept_one() {
  sockaddr_storage from{};
  int fd = accept_outside_reserve(socket_.fd, from, accepted_for::messaging);
  if (fd < 0) {
    if (errno == EAGAIN || errno == EWOULDBLOCK) return false;
    if (errno == EINTR || errno == ECONNABORTED || errno == EPROTO || errno == EPERM) return true;
    if (errno == EINVAL) stop(); // the start could not open the port, and has reported that
    else back_off(errno);
    return false;
  }
  backoff_.reset();
  int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (paces_) unpace_local(fd, from);
  auto socket = std::make_shared<accepted_socket>();
  socket->fd = fd;
  socket->kind = socket_.kind;
  auto peer = address_of(from);
  socket->ip = std::move(peer.ip);
  socket->port = peer.port;
  caf::anon_send(hubs_[next_hub_], std::move(socket));
  next_hub_ = (next_hub_ + 1) % hubs_.size();
  return true;
}

void listener_actor::back_off(int error) {
  auto delay = backoff_.next();
  last_error_ = std::strerror(error);
  const std::string_view kind = names_of(socket_.kind).in_log;
  log::error("Temporary {} Accept Error(accept tcp {}: accept4: {}), sleeping {}ms", kind,
             join_host_port(socket_.host, socket_.port), as_go_error(last_error_), delay.count());
  home().rewatch(slot_, 0);
  home().timers().arm(retry_, home().now() + delay);
}

void listener_actor::retry(void* self, nanos) {
  auto& l = *static_cast<listener_actor*>(self);
  if (l.socket_.fd >= 0) l.home().rewatch(l.slot_, EPOLLIN);
}

} // namespace troupe
