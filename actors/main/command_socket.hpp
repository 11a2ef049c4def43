// Both ends of `troupe reload`, `cluster`, `migrate`, `backup` and their like: a signal cannot
// carry the result back.
//
// Each command has an abstract Unix socket named after it and the process, so it needs no file and
// no option. A connection is the request, and the server reads at most one packet from it. The
// server serves root and its own user, who may signal it anyway; the command checks that the
// listener is that process.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

/// No stream has this name.
inline constexpr std::string_view all_streams_argument = "*";

/// Its argument is the account, a NUL and the client id.
inline constexpr std::string_view delete_session_command = "delete the session";

/// Its argument is the verb of `troupe cold`, a NUL and the target.
inline constexpr std::string_view cold_store_command = "work on the cold store";

class command_listener {
public:
  struct command {
    std::string name;
    /// Runs on the listener's own thread. An error means that nothing has changed.
    std::function<result<std::string>(const std::string& argument)> run;
    /// It needs an argument, and its error `io_failed` means that a part may be done.
    bool is_cluster_order = false;
    size_t longest_argument = 1023;
    /// Instead of `run`: it may keep a copy of the socket, and use that behind the answer.
    std::function<result<std::string>(int fd, const std::string& argument)> adopt{};
    /// The argument as the audit log shows it. Nothing: it only asks for progress.
    std::function<std::optional<std::string>(const std::string& argument)> audited{};
  };

  ~command_listener() { stop(); }
  result<void> start(std::vector<command> commands);
  /// Waits for a command under way.
  void stop();

private:
  void serve(const std::stop_token& stop, const std::vector<command>& commands) const;

  std::vector<int> fds_; // of each command
  std::jthread thread_;
};

/// The user at the other end of a command's socket, for the audit log: "uid:0".
std::string identity_of_command(int fd);

/// The result of the server's command of that name, or why it could not be asked.
result<std::string> request_command(const std::string& name, pid_t server,
                                    std::chrono::milliseconds timeout,
                                    std::string_view argument = {});
/// For a command that adopts its socket: the descriptor, which the caller owns.
result<int> open_command(const std::string& name, pid_t server, std::chrono::milliseconds timeout,
                         std::string_view argument = {});

} // namespace troupe
