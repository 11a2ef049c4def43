#include "actors/links/link_set.hpp"

namespace troupe::links {

void supervised_link::close(const link_environment& env, closed_reason why, std::string_view err) {
  if (std::exchange(is_closing, true)) return;
  gauges->is_revoked = true;
  caf::anon_send(actor, close_link{why, std::string(err)});
  for (const directory_handle& directory : env.directories())
    caf::anon_send(directory, link_detached{gauges->number});
}

} // namespace troupe::links
