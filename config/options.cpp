#include "config/options.hpp"

#include <algorithm>

#include "protocol/auth/algorithms.hpp"

namespace troupe::config {
namespace {

bool has_ml_dsa_logins(const server_options& options) {
  const auto is_long = [](const std::string& key) { return is_ml_dsa(algorithm_of_key(key)); };
  return std::ranges::any_of(options.allowed_algorithms, names_ml_dsa)
         || std::ranges::any_of(options.authorization.users, is_long, &user_options::nkey)
         || std::ranges::any_of(options.trusted_proxies, is_long)
         || is_long(options.leafnodes.nkey);
}

} // namespace

int32_t connect_line_bound(const server_options& options) {
  constexpr int32_t usual = default_max_control_line_bytes;
  constexpr int32_t with_tokens = 64 * 1024;
  if (options.max_connect_line > 0) return options.max_connect_line;
  const bool long_logins = options.operators.enabled() || options.authorization.callout
                           || !options.identity.issuers.empty() || has_ml_dsa_logins(options);
  if (!long_logins || options.max_control_line < usual) return options.max_control_line;
  return std::max(options.max_control_line, with_tokens);
}

} // namespace troupe::config
