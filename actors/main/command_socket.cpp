#include "actors/main/command_socket.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "actors/observe/audit.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/rollback.hpp"
#include "protocol/system_error.hpp"

namespace troupe {
namespace {

/// The answer is one packet: '+' and the result, or '-' and the reason.
constexpr size_t command_answer_max = 32 * 1024;

int command_socket() { return ::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0); }

/// Calls bind or connect. Containers may share the network and have equal pids, so the name has the
/// pid namespace in it.
int at_command_address(int (*call)(int, const sockaddr*, socklen_t), int fd,
                       const std::string& command, pid_t server) {
  struct stat space{};
  ::stat("/proc/self/ns/pid", &space);
  const std::string name =
      "troupe/" + command + "/" + std::to_string(space.st_ino) + "/" + std::to_string(server);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const size_t length = offsetof(sockaddr_un, sun_path) + 1
                        + name.copy(address.sun_path + 1, sizeof address.sun_path - 1);
  return call(fd, reinterpret_cast<const sockaddr*>(&address), static_cast<socklen_t>(length));
}

/// With pid 0 if they are unknown, or of another pid namespace.
ucred credentials_of_peer(int fd) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 ? peer : ucred{};
}

void audit_command(int fd, const command_listener::command& command, const std::string& argument,
                   std::string_view refusal = {}) {
  if (!observe::is_auditing()) return;
  std::optional<std::string> shown = argument;
  if (command.audited && !argument.empty()) shown = command.audited(argument);
  if (!shown) return;
  std::string object = shown->empty() ? command.name : command.name + ' ' + *shown;
  std::ranges::replace(object, '\0', ' ');
  observe::audit({identity_of_command(fd), {}, "local", {}, "command", object, refusal});
}

result<std::string> run_command(int fd, const command_listener::command& command) {
  constexpr int patience_ms = 2000;
  const auto run = [&](const std::string& argument) {
    audit_command(fd, command, argument);
    return command.adopt ? command.adopt(fd, argument) : command.run(argument);
  };
  if (!command.is_cluster_order) return run({});
  std::string argument(command.longest_argument + 1, '\0');
  pollfd waiting{fd, POLLIN, 0};
  ::poll(&waiting, 1, patience_ms);
  const ssize_t size = ::recv(fd, argument.data(), argument.size(), MSG_DONTWAIT);
  if (size <= 0 || size == std::ssize(argument))
    return error{errc::malformed, "the argument is missing or too long"};
  argument.resize(static_cast<size_t>(size));
  return run(argument);
}

void answer_command(int fd, const command_listener::command& command) {
  const ucred peer = credentials_of_peer(fd);
  std::string answer = "-permission denied: run this as root or as the server's user";
  if (peer.pid != 0 && (peer.uid == 0 || peer.uid == ::geteuid())) {
    const auto done = run_command(fd, command);
    if (done) answer = "+" + *done;
    else if (command.is_cluster_order && done.error().code == errc::io_failed)
      answer = "-" + done.error().context;
    else answer = "-refused, nothing has changed: " + done.error().context;
  } else {
    audit_command(fd, command, {}, "needs root or the server's user");
  }
  ::send(fd, answer.data(), std::min(answer.size(), command_answer_max),
         MSG_NOSIGNAL | MSG_DONTWAIT);
}

void accept_command(int listener, const command_listener::command& command) {
  const int client = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
  if (client < 0) // mostly for want of descriptors
    return std::this_thread::sleep_for(std::chrono::milliseconds(100));
  try {
    answer_command(client, command);
  } catch (const std::exception& e) {
    log::error("The operator's command `{}` failed: {}", command.name, e.what());
  }
  ::close(client);
}

} // namespace

std::string identity_of_command(int fd) {
  const ucred peer = credentials_of_peer(fd);
  return peer.pid == 0 ? "uid:unknown" : "uid:" + std::to_string(peer.uid);
}

result<void> command_listener::start(std::vector<command> commands) {
  try {
    for (const command& one : commands) {
      const int fd = command_socket();
      if (fd >= 0) fds_.push_back(fd);
      if (fd < 0 || at_command_address(::bind, fd, one.name, ::getpid()) != 0
          || ::listen(fd, SOMAXCONN) != 0)
        throw std::system_error(errno, std::generic_category());
    }
    thread_ = std::jthread(
        [this, all = std::move(commands)](const std::stop_token& token) { serve(token, all); });
  } catch (const std::system_error& e) {
    stop();
    return error{errc::unavailable, e.what()};
  }
  return {};
}

void command_listener::stop() {
  thread_.request_stop();
  for (const int fd : fds_)
    ::shutdown(fd, SHUT_RDWR); // ends the thread's poll
  thread_ = {};
  for (const int fd : std::exchange(fds_, {}))
    ::close(fd);
}

void command_listener::serve(const std::stop_token& stop,
                             const std::vector<command>& commands) const {
  std::vector<pollfd> waiting(fds_.size());
  for (size_t i = 0; i < fds_.size(); ++i)
    waiting[i] = {fds_[i], POLLIN, 0};
  for (;;) {
    ::poll(waiting.data(), waiting.size(), -1);
    if (stop.stop_requested()) return;
    for (size_t i = 0; i < waiting.size(); ++i)
      if (std::exchange(waiting[i].revents, 0) != 0) accept_command(fds_[i], commands[i]);
  }
}

namespace {

/// `fd`: from command_socket().
result<std::string> ask_by(int fd, const std::string& name, pid_t server,
                           std::chrono::milliseconds timeout, std::string_view argument) {
  const auto failed = [&](const std::string& why) {
    return error{errc::unavailable, "process " + std::to_string(server) + why};
  };
  if (fd < 0) return failed(" cannot be asked: " + system_error_text(errno));
  if (at_command_address(::connect, fd, name, server) != 0 || credentials_of_peer(fd).pid != server)
    return failed(
        std::string(" is not a Troupe server that is ready. Run this in the server's container")
        + (name == "reload" ? "; for nats-server use --signal reload" : ""));
  if (!argument.empty()) ::send(fd, argument.data(), argument.size(), MSG_NOSIGNAL);
  pollfd waiting{fd, POLLIN, 0};
  if (::poll(&waiting, 1, static_cast<int>(timeout.count())) <= 0)
    return failed(" did not answer in time. It may still " + name + ": see its log");
  std::string answer(command_answer_max, '\0');
  ssize_t size = ::recv(fd, answer.data(), answer.size(), 0);
  // A server that refuses the user leaves the argument unread; its answer follows the reset.
  if (size < 0 && errno == ECONNRESET) size = ::recv(fd, answer.data(), answer.size(), 0);
  if (size <= 0) return failed(" gave no answer: see its log");
  std::string text = answer.substr(1, static_cast<size_t>(size) - 1);
  if (answer[0] != '+') return error{errc::malformed, std::move(text)};
  return text;
}

} // namespace

result<std::string> request_command(const std::string& name, pid_t server,
                                    std::chrono::milliseconds timeout, std::string_view argument) {
  const int fd = command_socket();
  const rollback close_socket([fd] { ::close(fd); });
  return ask_by(fd, name, server, timeout, argument);
}

result<int> open_command(const std::string& name, pid_t server, std::chrono::milliseconds timeout,
                         std::string_view argument) {
  const int fd = command_socket();
  const result<std::string> answer = ask_by(fd, name, server, timeout, argument);
  if (answer) return fd;
  ::close(fd);
  return answer.error();
}

} // namespace troupe
