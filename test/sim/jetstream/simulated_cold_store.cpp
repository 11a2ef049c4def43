#include "test/sim/jetstream/simulated_cold_store.hpp"

#include <algorithm>

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

error cold_outage() { return {errc::unavailable, "the simulated cold store does not answer"}; }

} // namespace

std::shared_ptr<simulated_cold_store> simulated_cold_store::attach(cluster_simulation& world) {
  const auto store = std::make_shared<simulated_cold_store>(world);
  const jetstream::cold_setup setup{.store = store,
                                    .object_bytes = size_t{200} << world.below(4),
                                    .least_range_bytes = 256,
                                    .max_range_bytes = 1024,
                                    .hour = 300ms + world.up_to(700ms)};
  for (simulated_host& host : world.hosts)
    host.sizes.cold = setup;
  for (std::string& config : world.configs)
    if (const size_t at = config.find("store_dir"); at != config.npos)
      config.insert(at, R"(cold_storage { url: "file:///cold", delete_after: 3h, )"
                        R"(accounts { B: 1GB } }, )");
  return store;
}

void simulated_cold_store::strike() {
  const uint64_t kind = world_.below(6);
  if (kind > 2) return;
  nanos& until = kind == 0 ? down_until_ : kind == 1 ? loses_until_ : lies_until_;
  until = std::max(until, world_.time + world_.up_to(3s));
  world_.trace("cold store FAULT", kind == 0 ? "down" : kind == 1 ? "lost answers" : "wrong bytes");
}

nanos simulated_cold_store::calm_from() const {
  return std::max({down_until_, loses_until_, lies_until_});
}

bool simulated_cold_store::explains(std::string_view text) const {
  // A node that was paused or cut off for an hour lacks its cluster's newest claim.
  if (world_.hosts.size() > 1 && text.contains("a claim that this cluster has not written"))
    return true;
  return text.contains(cold_outage().context)
         || (lies_until_ > nanos{} && text.contains("cold object"));
}

bool simulated_cold_store::is_down() const {
  if (world_.running == nullptr) return false; // a checker
  if (world_.running->is_dead) return true;
  world_.paths[rare_path::cold_outage] += world_.time < down_until_ ? 1 : 0;
  return world_.time < down_until_;
}

bool simulated_cold_store::loses_answer() {
  const bool loses = world_.time < loses_until_ && world_.below(2) == 0;
  world_.paths[rare_path::lost_cold_answer] += loses ? 1 : 0;
  return loses;
}

result<void> simulated_cold_store::put(const std::string& name, std::string_view bytes) {
  if (is_down()) return cold_outage();
  world_.trace("cold store", "PUT " + name);
  if (!objects.emplace(name, bytes).second) world_.fail("an object was overwritten: " + name);
  if (name.ends_with(".seg")) ++world_.paths[rare_path::cold_upload];
  return loses_answer() ? cold_outage() : result<void>{};
}

result<std::string> simulated_cold_store::read(const std::string& name, uint64_t offset,
                                               size_t size) {
  if (is_down()) return cold_outage();
  const auto found = objects.find(name);
  if (found == objects.end()) return error{errc::not_found, "there is no object " + name};
  if (offset + size > found->second.size()) return error{errc::io_failed, name + " is shorter"};
  std::string bytes = found->second.substr(offset, size);
  if (world_.running == nullptr || !name.ends_with(".seg")) return bytes;
  ++world_.paths[rare_path::cold_read];
  if (world_.time < lies_until_ && world_.below(2) == 0) {
    bytes[world_.below(size)] ^= 0x10;
    ++world_.paths[rare_path::wrong_cold_bytes];
  }
  return bytes;
}

result<storage::blob_removal> simulated_cold_store::remove(const std::string& name) {
  if (is_down()) return cold_outage();
  world_.trace("cold store", "DELETE " + name);
  if (objects.erase(name) > 0 && name.ends_with(".seg")) ++world_.paths[rare_path::cold_deletion];
  if (loses_answer()) return cold_outage();
  return storage::blob_removal::gone;
}

result<std::vector<storage::blob_entry>> simulated_cold_store::list(const std::string& folder) {
  if (is_down()) return cold_outage();
  const std::string prefix = folder.empty() ? "" : folder + '/';
  std::vector<storage::blob_entry> all;
  for (auto at = objects.lower_bound(prefix); at != objects.end() && at->first.starts_with(prefix);
       ++at) {
    const std::string rest = at->first.substr(prefix.size());
    const size_t slash = rest.find('/');
    const storage::blob_entry one{rest.substr(0, slash), slash == rest.npos ? at->second.size() : 0,
                                  slash != rest.npos};
    if (all.empty() || all.back() != one) all.push_back(one);
  }
  return all;
}

} // namespace troupe::test
