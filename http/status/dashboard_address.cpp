#include "http/status/dashboard_address.hpp"

#include <algorithm>
#include <cstdint>

#include "http/router.hpp"
#include "protocol/auth/loopback.hpp"
#include "protocol/host_port.hpp"
#include "protocol/json/value.hpp"
#include "protocol/text.hpp"

namespace troupe::http {
namespace {

bool is_plain_url_part(std::string_view part, std::string_view marks) {
  return !part.empty() && part.size() < 256
         && std::ranges::all_of(
             part,
             [&](char c) {
               return is_letter(c) || is_digit(c) || marks.find(c) != std::string_view::npos;
             });
}

} // namespace

void write_monitor_address(json_writer& w, const observe::node_snapshot& node) {
  for (const observe::listen_address& one : node.listeners) {
    if (one.kind != "http" || one.port <= 0) continue;
    w.key("monitor");
    w.begin_object();
    w.member("host", one.host);
    w.member("port", one.port);
    w.member("tls", node.options->https_port != 0);
    w.member("login", node.options->identity.monitoring.login);
    w.member_if("open_to", node.options->identity.monitoring.open_to);
    w.member("base_path", normalize_base_path(node.options->http_base_path));
    w.end_object();
  }
}

std::string dashboard_address(std::string_view statusz_answer, const link_state& route) {
  json_reader reader;
  const json_value monitor = json_value::read(reader, statusz_answer).at("/data/monitor");
  const std::uint64_t port = monitor["port"].number();
  const bool is_tls = monitor["tls"].flag();
  const std::string path = normalize_base_path(monitor["base_path"].text());
  std::string host(monitor["host"].text());
  // A certificate is for a name. Otherwise the IP is better: a name may stand for all servers.
  if (is_every_address(host)) host = is_tls ? host_of(route.address) : route.ip;
  if (port == 0 || port > 65535 || (is_loopback_host(host) && !is_loopback_host(route.ip))
      || !is_plain_url_part(host, "-_.:") || !is_plain_url_part(path, "-_.~/"))
    return {};
  return (is_tls ? "https://" : "http://") + join_host_port(host, static_cast<int>(port)) + path
         + (path == "/" ? "ui" : "/ui");
}

} // namespace troupe::http
