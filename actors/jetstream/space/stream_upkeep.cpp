#include "actors/jetstream/space/stream_upkeep.hpp"

#include <algorithm>

namespace troupe::jetstream {

stream_upkeep::stream_upkeep(storage::stream_store& store, storage::medium kind,
                             const storage_meter& usage, space_meter& node, nanos now)
    : store_(store), usage_(usage), node_(node), core_(kind, now), taken_(node.taken),
      waste_(node.waste), writer_(node.writers), compacting_(node.compacting),
      seen_(store.totals()) {
  taken_.set(store.space().taken);
  if (node.volume) owed_.emplace(node.volume->owed);
}

void stream_upkeep::advance(commit_core& commits, bool is_disk_full, std::int64_t account_limit,
                            nanos now) {
  const storage::store_state state = store_.totals();
  if (state.last != seen_.last || state.messages != seen_.messages) core_.on_change(now);
  seen_ = state;

  const storage::store_space own = store_.space();
  taken_.set(own.taken);
  waste_.set(own.waste);
  constexpr auto relaxed = std::memory_order_relaxed;
  node_space node{.writers = node_.writers.load(relaxed),
                  .is_compacting = node_.compacting.load(relaxed) > 0,
                  .spare_given_up =
                      is_disk_full ? storage::disk_reserve::size_for(node_.taken_bytes()) : 0,
                  .account_limit = account_limit};
  if (const std::int64_t limit = usage_.limit.load(relaxed); limit >= 0)
    node.room = std::min(limit, node.room) - usage_.used.load(relaxed) - node_.waste.load(relaxed);
  if (owed_) {
    owed_->set(state.unwritten);
    node.room = std::min(node.room, room_by_volume(node_.volume->room(), node_.volume->headroom()));
  }

  const upkeep_core::orders orders = core_.advance(own, node, now);
  writer_.set(core_.is_quiet() ? 0 : 1);
  store_.set_space_rule(orders.rule);
  if (orders.tidies_from > 0) store_.tidy(orders.tidies_from);
  if (orders.shrinks) commits.shrink();
}

void stream_upkeep::on_committed(const commit_unit& unit, nanos now) {
  if (unit.messages) core_.on_written();
  if (unit.consumers && unit.consumers->has_changes()) core_.on_change(now);
}

void stream_upkeep::on_failure() {
  if (owed_) owed_->set(0);
  writer_.set(0);
  compacting_.set(0);
}

std::shared_ptr<storage::compaction> stream_upkeep::plan(nanos now) {
  if (!core_.begin_plan(now)) return nullptr;
  const bool can_plan = store_.can_plan_compaction();
  const auto work = can_plan ? store_.plan_compaction() : nullptr;
  const auto list = !work && store_.is_paged() ? plan_group_list(now) : nullptr;
  if (list) core_.on_group_list_begun(now);
  else if (work) core_.on_compaction_begun();
  else if (can_plan) core_.on_nothing_to_compact(now);
  else core_.on_plan_put_off(now);
  compacting_.set(core_.is_compacting() ? 1 : 0);
  return work ? work : list;
}

std::shared_ptr<storage::compaction> stream_upkeep::plan_group_list(nanos now) {
  auto list = core_.begin_group_look(now) ? store_.plan_group_list() : nullptr;
  if (!list) return nullptr;
  if (std::int64_t due = node_.grouping_due; now.count() >= due
                                             && node_.grouping_due.compare_exchange_strong(
                                                 due, upkeep_core::end_of_group_turn(now).count()))
    return list;
  core_.on_group_list_put_off();
  return nullptr;
}

void stream_upkeep::on_compacted(const storage::compaction& done, const result<void>& how,
                                 nanos now) {
  store_.compacted(done);
  if (const auto next_list = core_.on_compacted(how, now)) node_.grouping_due = next_list->count();
  compacting_.set(core_.is_compacting() ? 1 : 0);
}

} // namespace troupe::jetstream
