#include "actors/jetstream/cold/cold_claims.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/cold/claim_format.hpp"

namespace troupe::jetstream {

cold_claims::view cold_claims::get() const {
  const std::lock_guard lock(mutex_);
  return report_.now;
}

cold_claims::report cold_claims::whole() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

bool cold_claims::is_found_by(raft::node_id node) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::contains(finders_, node);
}

result<void> cold_claims::check_sole(storage::blob_store& store) const {
  const report known = whole();
  const error no_claim{errc::unavailable, "this server does not find its cluster's claim"};
  if (!known.now.may_write) return no_claim;
  const auto found = list_claims(store, *known.state);
  if (!found) return found.error();
  if (found->names.empty()) return no_claim;
  for (const std::string& name : found->names)
    if (!known.state->knows(name))
      return error{errc::unavailable, "the cold store has the foreign claim " + name};
  return {};
}

void cold_claims::set(report next) {
  const std::lock_guard lock(mutex_);
  std::swap(report_, next);
}

void cold_claims::set_finders(std::vector<raft::node_id> nodes) {
  const std::lock_guard lock(mutex_);
  finders_.swap(nodes);
}

} // namespace troupe::jetstream
