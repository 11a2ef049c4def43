#include "protocol/peer/leaf_url.hpp"

#include <algorithm>

#include "protocol/text.hpp"
#include "protocol/url.hpp"

namespace troupe {

std::optional<leaf_url> read_leaf_url(std::string_view text, int default_port) {
  text = trim_blanks(text);
  if (std::ranges::any_of(text, [](unsigned char c) { return c <= ' '; })) return std::nullopt;
  const url_parts parts = split_url(text, {.has_raw_login = true});
  std::string authority = "nats://" + std::string(*parts.authority); // a password may begin with //
  if (parts.host.ends_with(']') || !parts.host.contains(':'))
    authority += ':' + std::to_string(default_port);
  const std::optional<route_url> place = read_route_url(authority);
  if (!place) return std::nullopt;
  return leaf_url{*place, lower_case(parts.scheme.value_or("")),
                  std::string(parts.path.substr(0, parts.path.find_last_not_of('/') + 1))};
}

} // namespace troupe
