#include "actors/cluster/route_role.hpp"

#include <algorithm>

#include "protocol/subject/transform.hpp"

namespace troupe::cluster {

links::link_role role_of(link_id id, const route_slot& slot, const topology_core& topology,
                         std::vector<std::string> dedicated) {
  links::link_role role;
  role.id = static_cast<uint64_t>(id);
  role.server_id = topology.server_at(id);
  role.account = slot.account;
  if (!topology.has_pool(id)) dedicated.clear();
  // As the Go server spreads accounts over a pool.
  role.carries = [slot, dedicated = std::move(dedicated),
                  pool = static_cast<uint32_t>(topology.own_pool(id))](std::string_view account) {
    if (std::ranges::find(dedicated, account) != dedicated.end()) return slot.account == account;
    return slot.account.empty() && slot.index == static_cast<int32_t>(fnv1a_32(account) % pool);
  };
  return role;
}

} // namespace troupe::cluster
