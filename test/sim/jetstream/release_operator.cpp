#include "test/sim/jetstream/release_operator.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "test/next_release.hpp"

using namespace std::chrono_literals;

namespace troupe::test {

release_operator::release_operator(cluster_simulation& world, fault_injector& faults,
                                   const jetstream_shape& shape)
    : world_(world), faults_(faults), is_on_(shape.changes_releases),
      reads_all_(is_on_ ? next_release : built_release) {
  if (!is_on_) return;
  is_raised_ = world.below(8) == 0;
  if (is_raised_) ++world.paths[rare_path::founded_at_next_level];
  else last_node_ = world.below(shape.nodes);
  for (simulated_host& host : world.hosts)
    host.release = is_raised_ || (host.node != last_node_ && world.below(2) == 0) ? &next_release
                                                                                  : &built_release;
}

void release_operator::burst() {
  if (!is_on_) return;
  if (is_raised_) return expect_level(next_level);
  if (last_node_) expect_level(built_release.level);
  if (world_.below(3) == 0) finish_rollout();
  if (const size_t node = world_.below(world_.hosts.size()); last_node_ && node != last_node_) {
    const bool goes_back = world_.hosts[node].release == &next_release;
    if (goes_back) ++world_.paths[rare_path::way_back];
    install(node, goes_back ? built_release : next_release);
  }
  // The faults of a burst come within its first 20 ms.
  for (const nanos within : {20ms, 1000ms})
    world_.after(world_.up_to(within), [this] { order_upgrade(); });
}

void release_operator::finish_rollout() {
  if (!std::exchange(last_node_, std::nullopt)) return;
  for (size_t node = 0; node < world_.hosts.size(); ++node)
    install(node, next_release);
}

void release_operator::finish_upgrade() {
  if (!is_on_) return;
  if (is_raised_ && world_.paths[rare_path::founded_at_next_level] == 0)
    ++world_.paths[rare_path::raised_level];
  for (const nanos end = world_.time + 20s; !is_raised_ && world_.time < end;) {
    order_upgrade();
    world_.run_until(world_.time + 500ms);
  }
  if (is_raised_) expect_level(next_level);
  else world_.fail("without faults, the level does not rise");
}

void release_operator::install(size_t node, const release_info& release) {
  if (std::exchange(world_.hosts[node].release, &release) != &release) faults_.restart(node);
}

void release_operator::order_upgrade() {
  simulated_server* const server = world_.servers[world_.below(world_.servers.size())].get();
  if (server == nullptr || &server->process.release != &next_release) return;
  const auto done = [this](const result<std::string>& how) {
    if (how && last_node_) world_.fail("an upgrade has passed over an older member: " + *how);
    if (how) is_raised_ = true;
    else if (how.error().context.find(" runs ") != std::string::npos)
      ++world_.paths[rare_path::refused_upgrade];
  };
  server->process.after(0ns, [server, done] {
    server->streams.order_cluster({jetstream::operator_order::verb::upgrade, {}, done});
  });
}

void release_operator::expect_level(level_number level) {
  for (const auto& server : world_.servers) {
    if (!server) continue;
    const observe::jetstream_snapshot_ptr now = *server->streams.report({});
    // A server that copies the catalog anew passes through its earlier levels.
    if (!now || !now->meta->has_applied_catalog) continue;
    if (const level_number its = now->meta->releases.level; its != level)
      world_.fail(host_of_node(server->node) + " has level " + std::to_string(its));
  }
}

} // namespace troupe::test
