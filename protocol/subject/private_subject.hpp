// The subjects on which Troupe nodes replicate. In every account only the server's own components,
// routes and gateways publish and receive them; docs/internals/routing.md has the rules.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

inline constexpr std::string_view private_prefix = "$NRG.T.";
inline constexpr std::uint32_t private_prefix_tokens = 2;

/// Also for filters: one with a wildcard within the prefix is not private, and matches no private
/// subject.
constexpr bool is_private_subject(std::string_view subject) {
  return !subject.empty() && subject[0] == '$' && subject.starts_with(private_prefix);
}

} // namespace troupe
