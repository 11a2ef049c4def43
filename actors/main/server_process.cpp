#include "actors/main/server_process.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <format>
#include <fstream>
#include <sstream>
#include <vector>

#include "actors/fetch/http_url.hpp"
#include "actors/fetch/name_lookup.hpp"
#include "actors/main/send_signal.hpp"
#include "actors/reactor/own_addresses.hpp"
#include "config/subcommands.hpp"
#include "protocol/auth/loopback.hpp"
#include "protocol/host_port.hpp"

namespace troupe {
namespace {

result<std::vector<pid_t>> find_local_servers() {
  config::signal_request all;
  all.is_prefix = true;
  if (auto servers = find_servers(all)) return servers;
  return error{errc::not_found,
               "no server is running here. Run this on the server's machine or in its container"};
}

result<pid_t> only_server_of(const result<std::vector<pid_t>>& servers) {
  if (!servers) return servers.error();
  if (servers->size() == 1) return servers->front();
  return error{
      errc::unavailable,
      std::format("several servers are running (pids {:n}). Add the pid or pid file of one "
                  "Troupe server to the command",
                  *servers)};
}

/// Converts an address of /proc/net/tcp or tcp6, which is 32-bit words in hex, to its usual text.
std::string host_of_socket_table(std::string_view hex) {
  constexpr size_t word_digits = 8;
  std::array<std::uint32_t, 4> words{};
  for (size_t i = 0; i < std::min(words.size(), hex.size() / word_digits); ++i)
    std::from_chars(hex.data() + i * word_digits, hex.data() + (i + 1) * word_digits, words[i], 16);
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::inet_ntop(hex.size() == word_digits ? AF_INET : AF_INET6, words.data(), text.data(),
              text.size());
  return text.data();
}

/// Returns the sockets that listen on `port` at one of `hosts`, as /proc/PID/fd names them.
std::vector<std::string> find_listening_sockets(const std::vector<std::string>& hosts,
                                                std::uint16_t port) {
  const std::vector<std::string> own = reachable_hosts("::", told_to::anybody);
  const bool is_here = std::ranges::any_of(hosts, [&](const std::string& host) {
    return is_loopback_host(host) || is_every_address(host) || std::ranges::contains(own, host);
  });
  const std::string port_suffix = std::format(":{:04X}", port);
  constexpr std::string_view listen_state = "0A";
  std::vector<std::string> sockets;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      std::string skipped, local, state, inode;
      std::istringstream(line) >> skipped >> local >> skipped >> state >> skipped >> skipped
          >> skipped >> skipped >> skipped >> inode;
      if (state != listen_state || !local.ends_with(port_suffix)) continue;
      const std::string host = host_of_socket_table(local.substr(0, local.find(':')));
      if (is_every_address(host) ? is_here : std::ranges::contains(hosts, host))
        sockets.push_back("socket:[" + inode + "]");
    }
  }
  return sockets;
}

bool holds_one_of(pid_t process, const std::vector<std::string>& sockets) {
  std::error_code failed, closed;
  for (std::filesystem::directory_iterator fd(std::format("/proc/{}/fd", process), failed), end;
       !failed && fd != end; fd.increment(failed))
    if (std::ranges::contains(sockets, std::filesystem::read_symlink(fd->path(), closed).string()))
      return true;
  return false;
}

/// The errors do not quote `target`, which may have a password.
result<pid_t> find_process_at(const std::string& target) {
  const auto url = parse_http_url(config::monitor_url(target));
  const auto port = url ? read_port(url->port) : std::nullopt;
  if (!port)
    return error{errc::malformed,
                 "name the server by an address such as 127.0.0.1:8222, a pid or a pid file"};
  const std::string address = join_host_port(url->host, *port);
  const host_addresses hosts = system_addresses(url->host);
  if (!hosts)
    return error{errc::not_found, "cannot look up " + address + ": " + hosts.error().context};
  const std::vector<std::string> sockets = find_listening_sockets(*hosts, *port);
  if (sockets.empty())
    return error{errc::not_found, "nothing on this machine listens at " + address
                                      + ". Run this on the server's machine or in its container"};
  auto servers = find_local_servers();
  if (!servers) return servers.error();
  std::erase_if(*servers, [&](pid_t one) { return !holds_one_of(one, sockets); });
  if (servers->empty())
    return error{errc::not_found,
                 "cannot find the server at " + address
                     + ". Run this as root or as the server's user, or give its pid"};
  return only_server_of(servers);
}

/// `troupe status` takes a number for a port, and the other commands take it for a pid.
bool is_port_and_no_pid(const std::string& target) {
  std::error_code ignored;
  return read_port(target) && !std::filesystem::exists("/proc/" + target, ignored)
         && find_process_at(target);
}

} // namespace

result<pid_t> find_process(const std::string& target) {
  if (target.empty()) return only_server_of(find_local_servers());
  const config::parse_environment env = config::system_environment();
  if (const auto file = env.read_file(target); !file) {
    if (target.contains(':')) return find_process_at(target);
    if (target.find_first_not_of("0123456789*") != target.npos)
      return error{file.error().code, "cannot read the pid file: " + file.error().context
                                          + ". Is the server running?"};
    if (is_port_and_no_pid(target))
      return error{
          errc::not_found,
          std::format("there is no process {0}. For the port write 127.0.0.1:{0}", target)};
  }
  const auto request = config::parse_signal("reload=" + target, env);
  if (!request) return request.error();
  if (request->is_prefix || request->pid.empty())
    return error{errc::malformed, target + " does not name one process"};
  return only_server_of(find_servers(*request));
}

} // namespace troupe
