#include "protocol/auth/operator_validity.hpp"

#include <algorithm>
#include <utility>

#include "protocol/auth/jwt.hpp"
#include "protocol/time_text.hpp"

namespace troupe {

std::vector<operator_claims> decode_operator_jwts(const std::vector<std::string>& tokens) {
  std::vector<operator_claims> out;
  for (const std::string& token : tokens)
    if (auto claims = decode_operator_jwt(token)) out.push_back(std::move(*claims));
  return out;
}

std::string operator_time_fault(const claims_data& of, int64_t now_s) {
  const auto fault = [&](const char* what, int64_t when) {
    return "trusted operator \"" + of.subject + "\" JWT " + what + claim_time_text(when);
  };
  if (of.expires > 0 && now_s >= of.expires) return fault("expired at ", of.expires);
  if (of.not_before > now_s) return fault("is not valid before ", of.not_before);
  return {};
}

std::string claim_time_text(int64_t unix_s) {
  constexpr int64_t ns_per_s = 1'000'000'000;
  return rfc3339_nano(std::clamp<int64_t>(unix_s, 0, INT64_MAX / ns_per_s) * ns_per_s);
}

} // namespace troupe
