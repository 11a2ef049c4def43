#include "protocol/websocket/origin.hpp"

#include "protocol/text.hpp"
#include "protocol/url.hpp"

#include <algorithm>

namespace troupe::websocket {

namespace {

error unreadable(std::string_view text, std::string_view why) {
  return {errc::malformed, "parse \"" + std::string(text) + "\": " + std::string(why)};
}

/// What is wrong with "host", "host:port" or "[v6]:port"; empty when nothing is.
std::string flaw_of_host(std::string_view host) {
  size_t port = std::string_view::npos;
  if (host.starts_with('[')) {
    const size_t close = host.rfind(']');
    if (close == std::string_view::npos) return "missing ']' in host";
    port = close + 1;
  } else {
    port = host.rfind(':');
  }
  if (port != std::string_view::npos && port < host.size()) {
    const std::string_view text = host.substr(port);
    if (text[0] != ':' || !std::all_of(text.begin() + 1, text.end(), is_digit))
      return "invalid port \"" + std::string(text) + "\" after host";
  }
  constexpr std::string_view allowed = "!$&'()*+,;=:[]<>\"-._~%";
  for (const char c : host)
    if (!is_letter(c) && !is_digit(c) && static_cast<unsigned char>(c) < 0x80
        && allowed.find(c) == std::string_view::npos)
      return "invalid character \"" + std::string(1, c) + "\" in host name";
  return {};
}

} // namespace

result<origin> parse_host(std::string_view text, bool tls) {
  origin out;
  out.has_host = !text.empty();
  out.port = tls ? "443" : "80";
  const size_t colon = text.rfind(':');
  const bool bracketed = text.starts_with('[');
  const size_t close = bracketed ? text.find(']') : std::string_view::npos;
  if (bracketed && close == std::string_view::npos && colon != std::string_view::npos)
    return error{errc::malformed, "address " + std::string(text) + ": missing ']' in address"};
  if (colon == std::string_view::npos || (bracketed && close + 1 == text.size())) {
    out.host = lower_case(text);
    return out;
  }
  const std::string_view host = bracketed ? text.substr(1, close - 1) : text.substr(0, colon);
  if (bracketed ? close + 1 != colon : host.find(':') != std::string_view::npos)
    return error{errc::malformed, "address " + std::string(text) + ": too many colons in address"};
  out.host = lower_case(host);
  out.port = std::string(text.substr(colon + 1));
  return out;
}

result<origin> parse_origin(std::string_view text) {
  const bool control = std::any_of(text.begin(), text.end(), [](unsigned char c) {
    return c < 0x20 || c == 0x7F;
  });
  if (control) return unreadable(text, "net/url: invalid control character in URL");
  if (text.empty()) return unreadable(text, "empty url");
  if (text.starts_with(':')) return unreadable(text, "missing protocol scheme");
  const url_parts parts = split_url(text, {.is_strict = true, .has_fragment = false});
  if (!parts.scheme && !text.starts_with('/')) return unreadable(text, "invalid URI for request");
  const std::string_view host = parts.scheme ? parts.host : std::string_view();
  if (const std::string flaw = flaw_of_host(host); !flaw.empty()) return unreadable(text, flaw);
  std::string name = lower_case(parts.scheme.value_or(""));
  result<origin> out = parse_host(host, name == "https");
  if (out) out->scheme = std::move(name);
  return out;
}

} // namespace troupe::websocket
