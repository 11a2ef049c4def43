#include "actors/fetch/proxy_core.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "protocol/auth/loopback.hpp"
#include "protocol/auth/user_limits.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"
#include "protocol/url.hpp"

namespace troupe {

namespace {

using ip_bytes = std::array<uint8_t, 16>;

/// What an entry of NO_PROXY names, its port cut off: "host", "host:port", "[address]:port" or
/// "address".
std::string_view cut_port(std::string_view& entry) {
  const size_t colon = entry.rfind(':');
  const bool in_brackets = entry.starts_with('[') && colon > 0 && colon != std::string_view::npos
                           && entry[colon - 1] == ']';
  if (colon == std::string_view::npos || (!in_brackets && entry.find(':') != colon)) return {};
  const std::string_view port = entry.substr(colon + 1);
  entry = in_brackets ? entry.substr(1, colon - 2) : entry.substr(0, colon);
  return port;
}

/// "a.b" is a.b and all below it, ".a.b" and "*.a.b" only what is below.
bool in_domain(std::string_view host, std::string_view domain) {
  if (domain.starts_with("*.")) domain.remove_prefix(1);
  if (domain.starts_with('.')) return host.ends_with(domain);
  return host == domain || (host.ends_with(domain) && host[host.size() - domain.size() - 1] == '.');
}

bool is_excepted(std::string_view entry, const std::string& host, const std::optional<ip_bytes>& ip,
                 std::string_view port) {
  if (parse_cidr(entry)) return ip && source_allowed({std::string(entry)}, host);
  const std::string_view its_port = cut_port(entry);
  if (entry.empty() || (!its_port.empty() && its_port != port)) return false;
  const auto address = parse_ip(entry);
  return address || ip ? address == ip : in_domain(host, entry);
}

bool goes_directly(const http_url& to, std::string_view no_proxy) {
  const std::string host = lower_case(to.host);
  const auto ip = parse_ip(host);
  if (is_loopback_host(host)) return true;
  const std::string list = lower_case(no_proxy);
  for (std::string_view rest = list; !rest.empty();) {
    const std::string_view entry = trim_blanks(take_field(rest, ','));
    if (entry == "*" || (!entry.empty() && is_excepted(entry, host, ip, to.port))) return true;
  }
  return false;
}

} // namespace

result<std::optional<http_proxy>> choose_proxy(const http_url& to,
                                               const proxy_variables& variables) {
  using choice = std::optional<http_proxy>;
  const std::string& value = to.tls ? variables.https : variables.http;
  if (value.empty()) return choice();
  if (!to.tls && variables.cgi)
    return error{errc::malformed, "refusing to use HTTP_PROXY value in CGI environment"};
  if (goes_directly(to, variables.no_proxy)) return choice();
  const url_parts parts = split_url(value);
  std::string scheme = lower_case(parts.scheme.value_or("http"));
  const std::string rest = std::string(*parts.authority).append(parts.rest);
  if (scheme == "socks5") scheme = "socks5h";
  if (scheme != "http" && scheme != "https" && scheme != "socks5h")
    return error{errc::malformed,
                 "unknown scheme of the proxy in the environment: use http, https or socks5"};
  auto at = parse_http_url((scheme == "https" ? "https://" : "http://") + rest);
  if (!at) return choice();
  const bool names_port = parse_http_url("https://" + rest)->port == at->port;
  if (scheme == "socks5h" && !names_port) at->port = "1080";
  return choice(http_proxy{scheme, std::move(*at)});
}

} // namespace troupe
