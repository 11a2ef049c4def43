#include "protocol/service_url.hpp"

#include "protocol/hex.hpp"
#include "protocol/text.hpp"
#include "protocol/url.hpp"

#include <arpa/inet.h>

#include <algorithm>

namespace troupe {

namespace {

using fault = std::optional<url_fault>;

bool is_ascii(char c) { return static_cast<unsigned char>(c) < 0x80; }

std::string_view trimmed(std::string_view text) { return trim(text, " \t\r\n\v\f"); }

url_parts parts_of(std::string_view text) { return split_url(text, {.is_strict = true}); }

/// Where ":port" begins; the host's size if there is none.
size_t port_start(std::string_view host) {
  const size_t bracket = host.rfind(']');
  const size_t colon = host.rfind(':');
  const bool none = colon == std::string_view::npos
                    || (bracket != std::string_view::npos && colon < bracket);
  return none ? host.size() : colon;
}

int value_of(std::string_view escape) { return hex_value(escape[1]) * 16 + hex_value(escape[2]); }

bool is_host_char(char c) {
  constexpr std::string_view others = "-_.~!$&'()*+,;=:[]<>\"";
  return !is_ascii(c) || is_letter(c) || is_digit(c) || others.find(c) != std::string_view::npos;
}

enum class url_part : uint8_t { host, zone, other };

/// What stands for bytes that cannot stand there themselves.
fault escapes_fault(std::string_view text, url_part where) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      if (where == url_part::other || is_host_char(text[i])) continue;
      return url_fault{"invalid character ", text.substr(i, 1), " in host name"};
    }
    const std::string_view escape = text.substr(i, 3);
    const bool whole = has_whole_escapes(escape);
    // In a host only for what is no ASCII, in a zone for what may stand there anyway, or a blank.
    const bool allowed = whole
                         && (where == url_part::other || escape == "%25"
                             || (where == url_part::host && value_of(escape) >= 0x80)
                             || (where == url_part::zone && (escape == "%20" || is_host_char(static_cast<char>(value_of(escape))))));
    if (!allowed) return url_fault{"invalid URL escape ", escape};
    i += 2;
  }
  return {};
}

bool is_port(std::string_view text) {
  return text.empty()
         || (text[0] == ':' && std::all_of(text.begin() + 1, text.end(), is_digit));
}

/// "[address]" or "[address%25zone]", with a port or not.
fault literal_fault(std::string_view host) {
  const size_t end = host.rfind(']');
  if (end == std::string_view::npos) return url_fault{"missing ']' in host"};
  if (const std::string_view port = host.substr(end + 1); !is_port(port))
    return url_fault{"invalid port ", port, " after host"};
  const std::string_view inside = host.substr(1, end - 1);
  const size_t zone = std::min(inside.find("%25"), inside.size());
  if (auto bad = escapes_fault(inside.substr(0, zone), url_part::host)) return bad;
  if (auto bad = escapes_fault(inside.substr(zone), url_part::zone)) return bad;
  const std::string address(inside.substr(0, zone));
  in6_addr unused{};
  if (::inet_pton(AF_INET6, address.c_str(), &unused) == 1 && inside.size() != zone + 3) return {};
  in_addr of_four{};
  if (::inet_pton(AF_INET, address.c_str(), &of_four) == 1 && zone == inside.size())
    return url_fault{"invalid IP-literal"};
  return url_fault{"invalid host: it is no address"};
}

fault host_fault(std::string_view host, const std::string& scheme) {
  const size_t bracket = host.rfind('[');
  if (bracket == 0) return literal_fault(host);
  if (bracket != std::string_view::npos) return url_fault{"invalid IP-literal"};
  // Of many colons the last is that of the port, but in the web's own URLs.
  const bool strict = scheme == "http" || scheme == "https";
  const size_t colon = strict ? host.find(':') : host.rfind(':');
  if (colon != std::string_view::npos && !is_port(host.substr(colon)))
    return url_fault{"invalid port ", host.substr(colon), " after host"};
  return escapes_fault(host, url_part::host);
}

fault user_fault(std::string_view user) {
  constexpr std::string_view others = "-._:~!$&'()*+,;=%@";
  const bool good = std::all_of(user.begin(), user.end(), [&](char c) {
    return is_letter(c) || is_digit(c) || others.find(c) != std::string_view::npos;
  });
  if (!good) return url_fault{"net/url: invalid userinfo"};
  return escapes_fault(user, url_part::other);
}

} // namespace

std::optional<url_fault> find_url_fault(std::string_view text) {
  constexpr unsigned char del = 0x7f;
  if (std::any_of(text.begin(), text.end(), [](char c) {
        const auto u = static_cast<unsigned char>(c);
        return u < ' ' || u == del;
      }))
    return url_fault{"net/url: invalid control character in URL"};
  if (text.starts_with(':')) return url_fault{"missing protocol scheme"};
  const url_parts parts = parts_of(text);
  if (auto bad = escapes_fault(parts.fragment, url_part::other)) return bad;
  if (!parts.path.starts_with('/') && !parts.authority) {
    if (parts.scheme) return {}; // opaque
    if (parts.path.substr(0, parts.path.find('/')).find(':') != std::string_view::npos)
      return url_fault{"first path segment in URL cannot contain colon"};
  }
  if (parts.authority) {
    if (auto bad = host_fault(parts.host, url_scheme(text))) return bad;
    if (auto bad = user_fault(parts.login.value_or(""))) return bad;
  }
  return escapes_fault(parts.path, url_part::other);
}

bool is_service_url(std::string_view text) { return !find_url_fault(trimmed(text)); }

std::string url_scheme(std::string_view text) {
  return lower_case(parts_of(trimmed(text)).scheme.value_or(""));
}

bool has_url_host(std::string_view text) { return !parts_of(trimmed(text)).host.empty(); }

bool names_host(std::string_view text) {
  const url_parts parts = parts_of(trimmed(text));
  return !parts.scheme.value_or("").empty() && port_start(parts.host) != 0;
}

bool is_websocket_url(std::string_view text) { return url_scheme(text).starts_with("ws"); }
bool is_wss_url(std::string_view text) { return url_scheme(text) == "wss"; }

std::string shown_url(std::string_view text, int default_port) {
  text = trimmed(text);
  std::string out = url_scheme(text);
  // Routes and leaf nodes send all in front of the last @ as their login.
  const url_syntax syntax{.is_strict = true, .has_raw_login = out != "http" && out != "https"};
  const url_parts parts = split_url(text, syntax);
  if (!parts.authority) return redacted_url(text, {.has_raw_login = true}); // user:password@host
  out += out.empty() ? "//" : "://";
  out += *parts.authority;
  if (default_port != 0 && port_start(parts.host) == parts.host.size())
    out += ":" + std::to_string(default_port);
  return redacted_url(out += parts.rest, syntax);
}

} // namespace troupe
