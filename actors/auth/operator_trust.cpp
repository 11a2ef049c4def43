#include "actors/auth/operator_trust.hpp"

#include "protocol/auth/jwt.hpp"
#include "protocol/auth/operator_validity.hpp"
#include "protocol/auth/post_quantum.hpp"

namespace troupe {

result<operator_trust> operator_trust::make(const config::operator_options& options,
                                            const std::string& system_account) {
  operator_trust t;
  for (const std::string& key : options.trusted_keys) {
    const std::string id = nkey_id(key);
    t.keys.insert(id);
    if (id != key) t.ml_dsa_keys.emplace(id, key);
  }
  for (const std::string& token : options.jwts) {
    const auto claims = decode_operator_jwt(token);
    if (!claims) return claims.error();
    t.ml_dsa_keys.insert(claims->ml_dsa_keys.begin(), claims->ml_dsa_keys.end());
    if (claims->strict_signing_key_usage) t.strict_operators.insert(claims->data.subject);
    for (const std::string& key : claims->trusted_keys()) {
      t.keys.insert(key);
      t.operators.emplace(key, claims->data);
      if (claims->strict_signing_key_usage) t.strict_keys.insert(key);
    }
  }
  t.pinned.insert(options.pinned_accounts.begin(), options.pinned_accounts.end());
  // The operator's own account can always connect.
  if (!t.pinned.empty() && !system_account.empty()) t.pinned.insert(system_account);
  t.system_account = system_account;
  t.default_sentinel = options.default_sentinel;
  return t;
}

std::string operator_trust::time_fault(std::string_view issuer, int64_t now_s) const {
  std::string fault;
  for (auto [it, end] = operators.equal_range(issuer); it != end; ++it) {
    fault = operator_time_fault(it->second, now_s);
    if (fault.empty()) break;
  }
  return fault;
}

}  // namespace troupe
