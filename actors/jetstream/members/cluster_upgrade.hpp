// Carries `troupe cluster upgrade` and `raise-level` to the meta leader.
//
// Part of the meta actor.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "actors/jetstream/members/level_core.hpp"
#include "actors/jetstream/members/operator_order.hpp"
#include "actors/jetstream/meta/meta_replica.hpp"

namespace troupe::jetstream {

class cluster_upgrade {
public:
  cluster_upgrade(const meta_context& context, const std::optional<meta_replica>& meta,
                  call_port& calls)
      : context_(context), meta_(meta), calls_(calls) {}

  void run(const operator_order& order);
  /// The meta replica has a new view.
  void on_view();

private:
  void call_leader(const meta_replica& meta, call_port::on_reply then);

  const meta_context& context_;
  const std::optional<meta_replica>& meta_;
  call_port& calls_;
  std::vector<std::pair<upgrade_run, operator_order>> runs_;
};

} // namespace troupe::jetstream
