#include "actors/fetch/http_url.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"
#include "protocol/text.hpp"

namespace troupe {

namespace {

constexpr size_t max_url_bytes = 8 * 1024;

error bad_url(std::string_view text, std::string_view why) {
  return {errc::malformed, "parse " + go_quote(redacted_url(text)) + ": " + std::string(why)};
}

/// Letters, digits and what else stands in the names of hosts; within brackets an IPv6 address with
/// its zone.
bool is_host(std::string_view text, bool in_brackets) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return is_letter(c) || is_digit(c) || c == '.' || c == '-' || c == '_'
           || (in_brackets && (c == ':' || c == '%'));
  });
}

} // namespace

std::string http_url::origin() const {
  return (tls ? "https://" : "http://") + bracketed(host) + ":" + port;
}

result<http_url> parse_http_url(std::string_view text) {
  if (text.size() > max_url_bytes) return error{errc::malformed, "parse URL: too long"};
  for (const char c : text)
    if (static_cast<unsigned char>(c) <= ' ' || c == 0x7f)
      return bad_url(text, "net/url: invalid control character in URL");
  const url_parts parts = split_url(text);
  const std::string scheme = lower_case(parts.scheme.value_or(""));
  http_url out;
  out.tls = scheme == "https";
  if (!out.tls && scheme != "http") return bad_url(text, "unsupported protocol scheme");
  out.target = parts.rest;
  if (out.target.find('#') != std::string::npos)
    return bad_url(text, "a fragment is of no use here");
  if (out.target.empty() || out.target[0] != '/') out.target.insert(0, "/");
  if (parts.login)
    out.login = percent_decoded(parts.user) + ":" + percent_decoded(parts.password.value_or(""));
  const std::string_view host = parts.host;
  const bool in_brackets = host.starts_with('[');
  const size_t bracket = in_brackets ? host.find(']') : 0;
  if (bracket == std::string_view::npos) return bad_url(text, "missing ']' in host");
  const size_t colon = std::min(host.find(':', bracket), host.size());
  out.port = host.substr(std::min(colon + 1, host.size()));
  if (out.port.empty()) out.port = out.tls ? "443" : "80";
  out.host =
      in_brackets && colon == bracket + 1 ? host.substr(1, bracket - 1) : host.substr(0, colon);
  if (out.host.empty()) return bad_url(text, "no Host in request URL");
  if (!is_host(out.host, in_brackets)) return bad_url(text, "invalid character in host name");
  // A piece of a password may stand in the port's place: it is not told.
  if (read_port(out.port).value_or(0) == 0) return bad_url(text, "invalid port after host");
  return out;
}

} // namespace troupe
