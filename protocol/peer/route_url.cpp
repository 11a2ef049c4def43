#include "protocol/peer/route_url.hpp"

#include "protocol/host_port.hpp"
#include "protocol/text.hpp"
#include "protocol/url.hpp"

namespace troupe {
namespace {

std::string escape_login(std::string_view text) {
  return percent_encoded(text, [](char c) { return !is_letter(c) && !is_digit(c); });
}

} // namespace

std::optional<route_url> read_route_url(std::string_view text) {
  const url_parts parts = split_url(trim_blanks(text), {.has_raw_login = true});
  const size_t colon = parts.host.rfind(':');
  if (colon == text.npos || colon == 0 || !read_port(parts.host.substr(colon + 1)))
    return std::nullopt;
  return route_url{std::string(parts.host), percent_decoded(parts.user),
                   percent_decoded(parts.password.value_or(""))};
}

std::string write_route_url(const route_url& url) {
  std::string out = "nats-route://";
  if (!url.user.empty() || !url.pass.empty()) {
    out += escape_login(url.user) + ':' + escape_login(url.pass) + '@';
  }
  return out + url.address;
}

} // namespace troupe
