#include "protocol/peer/route_url.hpp"

#include <algorithm>

#include "protocol/host_port.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

std::string escape_login(std::string_view text) {
  return percent_encoded(text, [](char c) { return !is_letter(c) && !is_digit(c); });
}

} // namespace

std::optional<route_url> read_route_url(std::string_view text) {
  text = trim_blanks(text);
  if (const size_t scheme = text.find("://"); scheme != text.npos) text.remove_prefix(scheme + 3);
  // A password may hold a slash: what is before the last @ is no path.
  const size_t at = text.rfind('@');
  route_url out;
  if (at != text.npos) {
    const std::string_view login = text.substr(0, at);
    const size_t colon = std::min(login.find(':'), login.size());
    out.user = percent_decoded(login.substr(0, colon));
    out.pass = percent_decoded(login.substr(std::min(colon + 1, login.size())));
    text.remove_prefix(at + 1);
  }
  text = text.substr(0, text.find_first_of("/?#"));
  const size_t colon = text.rfind(':');
  if (colon == text.npos || colon == 0 || !read_port(text.substr(colon + 1))) return std::nullopt;
  out.address = text;
  return out;
}

std::string write_route_url(const route_url& url) {
  std::string out = "nats-route://";
  if (!url.user.empty() || !url.pass.empty()) {
    out += escape_login(url.user) + ':' + escape_login(url.pass) + '@';
  }
  return out + url.address;
}

} // namespace troupe
