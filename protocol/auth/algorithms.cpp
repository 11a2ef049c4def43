#include "protocol/auth/algorithms.hpp"

#include <algorithm>

#include "protocol/auth/post_quantum.hpp"
#include "protocol/text.hpp"

namespace troupe {

std::optional<std::string> canonical_algorithm(std::string_view name) {
  if (is_ml_dsa(name)) return std::string(name);
  std::string lower = lower_case(name);
  if (lower == nkey_algorithm || lower == legacy_algorithm) return lower;
  return {};
}

result<void> check_algorithm(const algorithm_list& allowed, bool is_legacy) {
  if (!is_legacy || allowed.empty() || std::ranges::count(allowed, legacy_algorithm) > 0) return {};
  return error{errc::unauthorized, "jwt: algorithm not allowed: \"ed25519\"; issue the JWT again "
                                   "with a current nsc, or add \"ed25519\" to allowed_algorithms"};
}

} // namespace troupe
