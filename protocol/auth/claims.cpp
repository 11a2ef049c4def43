#include "protocol/auth/claims.hpp"

#include "protocol/auth/post_quantum.hpp"

namespace troupe {

bool is_revoked(const revocation_list& list, std::string_view key, int64_t issued_at) {
  const auto covers = [&](std::string_view who) {
    const auto it = list.find(who);
    return it != list.end() && it->second >= issued_at;
  };
  return covers(key) || covers(every_key);
}

claim_strings operator_claims::trusted_keys() const {
  claim_strings keys;
  if (!strict_signing_key_usage) keys.push_back(data.subject);
  for (const std::string& key : signing_keys)
    if (std::string id = nkey_id(key); id != data.subject) keys.push_back(std::move(id));
  return keys;
}

bool account_claims::may_sign(std::string_view key, bool strict_operator) const {
  if (key == identity()) return !strict_operator && !strict_signing_key_usage;
  return signing_keys.contains(key);
}

bool account_claims::may_sign_unscoped(std::string_view key, bool strict_operator) const {
  return may_sign(key, strict_operator) && (key == identity() || !signing_keys.find(key)->second);
}

const claims_data& data_of(const any_claims& claims) {
  return std::visit([](const auto& c) -> const claims_data& { return c.data; }, claims);
}

} // namespace troupe
