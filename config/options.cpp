#include "config/options.hpp"

#include <algorithm>

#include "protocol/auth/post_quantum.hpp"

namespace troupe::config {

int32_t connect_line_bound(const server_options& options) {
  constexpr int32_t usual = default_max_control_line_bytes;
  constexpr int32_t with_tokens = 64 * 1024;
  if (options.max_connect_line > 0) return options.max_connect_line;
  const bool long_logins = options.operators.enabled() || options.authorization.callout
                           || !options.identity.issuers.empty()
                           || std::ranges::any_of(options.allowed_algorithms, is_ml_dsa);
  if (!long_logins || options.max_control_line < usual) return options.max_control_line;
  return std::max(options.max_control_line, with_tokens);
}

} // namespace troupe::config
