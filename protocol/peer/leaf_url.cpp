#include "protocol/peer/leaf_url.hpp"

#include <algorithm>

#include "protocol/text.hpp"

namespace troupe {

std::optional<leaf_url> read_leaf_url(std::string_view text, int default_port) {
  text = trim_blanks(text);
  if (std::ranges::any_of(text, [](unsigned char c) { return c <= ' '; })) return std::nullopt;
  std::string scheme;
  if (const size_t end = text.find("://"); end != text.npos) {
    scheme = lower_case(text.substr(0, end));
    text.remove_prefix(end + 3);
  }
  const size_t host_at = text.rfind('@') + 1;
  const size_t path_at = std::min(text.find_first_of("/?#", host_at), text.size());
  std::string front(text.substr(0, path_at));
  if (front.ends_with(']') || front.find(':', host_at) == front.npos)
    front += ':' + std::to_string(default_port);
  const std::optional<route_url> place = read_route_url(front);
  if (!place) return std::nullopt;
  std::string_view path = text.substr(path_at);
  path = path.substr(0, path.find_first_of("?#"));
  return leaf_url{*place, scheme, std::string(path.substr(0, path.find_last_not_of('/') + 1))};
}

} // namespace troupe
