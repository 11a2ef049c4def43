#include "actors/jetstream/stream/zone_cache.hpp"

#include "actors/auth/zone_files.hpp"
#include "protocol/time_zone.hpp"

namespace troupe::jetstream {

const utc_offset* zone_cache::find(std::string_view name) {
  static const utc_offset unknown;
  if (!is_zone_name(name)) return &unknown;
  std::shared_ptr<zone>& known = zones_[std::string(name)];
  if (known && known->is_loaded) return &known->offset;
  known = std::make_shared<zone>();
  work_ = [into = known, name = std::string(name)] {
    // These files know one zone only, so they never go to the disk again.
    if (const zone_offset files = system_zones(); files(name, 0))
      into->offset = [files, name](std::int64_t unix_s) { return files(name, unix_s).value_or(0); };
    into->is_loaded = true;
  };
  return nullptr;
}

} // namespace troupe::jetstream
