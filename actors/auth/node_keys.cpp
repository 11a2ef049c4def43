#include "actors/auth/node_keys.hpp"

namespace troupe {

result<const key_signer*> node_keys::identity_for(signature_algorithm algorithm) const {
  if (algorithm == identity.algorithm()) return &identity;
  std::lock_guard lock(mutex_);
  if (const auto it = alternates_.find(algorithm); it != alternates_.end()) return &it->second;
  const auto made = key_signer::generate(nkey_role::server, algorithm);
  if (!made) return made.error();
  if (on_alternate_) on_alternate_(made->id());
  return &alternates_.emplace(algorithm, *made).first->second;
}

} // namespace troupe
