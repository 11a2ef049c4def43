#include "actors/jetstream/cold/offload_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/cold/claim_state.hpp"

namespace troupe::jetstream {
namespace {

using storage::cold_stage;

/// Erasures of one object share its rewrite, which ends within the hour.
constexpr std::int64_t erasure_delays_of_hour = 6;
constexpr std::int64_t first_retry_ns = 250'000'000, last_retry_ns = 30'000'000'000;
constexpr std::size_t max_orders_of_step = 256;

std::optional<offload_core::step> plan_orders(const offload_view& view) {
  offload_core::order next;
  // No step is under way, so an announced name is that of a failed upload or an earlier leader.
  for (const auto& [name, one] : *view.orders)
    if (one.stage < cold_stage::ordered && next.changes.size() < max_orders_of_step)
      next.changes.push_back({name, cold_stage::ordered, view.claims});
  for (const offload_view::worn_row& row : view.worn_rows)
    if (row.is_empty && next.changes.size() < max_orders_of_step)
      next.changes.push_back({row.name, cold_stage::ordered, view.claims});
  return next.changes.empty() ? std::nullopt : std::optional<offload_core::step>{std::move(next)};
}

std::optional<offload_core::step> plan_deletion(const offload_view& view) {
  offload_core::deletion next;
  for (const auto& [name, one] : *view.orders)
    if (view.claims >= due_count(one.claim, view.claims_to_wait)
        && next.names.size() < max_orders_of_step)
      next.names.push_back(name);
  return next.names.empty() ? std::nullopt : std::optional<offload_core::step>{std::move(next)};
}

} // namespace

storage::object_limits offload_rules::limits() const {
  storage::object_limits out{.bytes = object_bytes};
  if (max_bytes > 0) out.bytes = std::min(object_bytes, max_bytes / 10 + 1);
  if (max_msgs > 0) out.messages = max_msgs / 10;
  if (max_age > 0) out.time_span = max_age / 10;
  return out;
}

std::optional<std::int64_t> offload_rules::aged_until(std::int64_t wall) const {
  if (!cold_after) return std::nullopt;
  return wall - std::max(*cold_after, duplicate_window);
}

std::uint64_t offload_rules::least_upload() const {
  constexpr std::uint64_t least_bytes = 64 << 10;
  return std::min(limits().bytes, std::max(local_bytes.value_or(UINT64_MAX) / 4, least_bytes));
}

due_messages offload_rules::due(const offload_view& view) const {
  const std::uint64_t bound = local_bytes.value_or(UINT64_MAX);
  const std::uint64_t kept = bound - std::min(bound, 2 * least_upload());
  return {aged_until(view.wall).value_or(INT64_MIN),
          view.local_bytes - std::min(view.local_bytes, kept), view.wall - duplicate_window};
}

std::uint64_t offload_rules::backlog(const offload_view& view) const {
  return std::max(view.aged_bytes, std::min(due(view).excess_bytes, view.movable_bytes));
}

std::optional<offload_core::step> offload_core::plan_rewrite(const offload_view& view,
                                                             bool offload_view::worn_row::* why) {
  for (const std::uint64_t after : {rewritten_, std::uint64_t{0}})
    for (const offload_view::worn_row& row : view.worn_rows)
      if (row.*why && row.number > after) return rewrite{rewritten_ = row.number};
  return std::nullopt;
}

std::optional<offload_core::step> offload_core::plan_upload(const offload_view& view,
                                                            std::int64_t now) {
  const upload next = rules_.due(view);
  if (next.excess_bytes == 0) excess_since_.reset();
  else if (!excess_since_) excess_since_ = now;
  if (!view.has_share || !view.oldest_time || *view.oldest_time > next.movable_until)
    return std::nullopt;
  const bool is_overdue =
      (excess_since_ && now - *excess_since_ >= rules_.hour)
      || (rules_.cold_after && *view.oldest_time <= next.aged_until - rules_.hour);
  if (!is_overdue && rules_.backlog(view) < rules_.least_upload()) return std::nullopt;
  excess_since_.reset();
  return next;
}

std::optional<offload_core::step> offload_core::next(const offload_view& view, std::int64_t now) {
  using row = offload_view::worn_row;
  const auto may = [&](kind one) { return now >= pauses_[one].until; };
  if (!std::ranges::any_of(view.worn_rows, &row::has_erasure)) erasure_since_.reset();
  else if (!erasure_since_) erasure_since_ = now;
  if (present_ || !view.may_write || !may(ordering)) return std::nullopt;
  std::optional<step> chosen = plan_orders(view);
  if (chosen && !view.may_order) return std::nullopt;
  if (!chosen && may(deleting)) chosen = plan_deletion(view);
  if (!chosen && last_ == rewriting && may(uploading)) chosen = plan_upload(view, now);
  if (!chosen && may(rewriting)
      && now - erasure_since_.value_or(now) >= rules_.hour / erasure_delays_of_hour)
    chosen = plan_rewrite(view, &row::has_erasure);
  if (!chosen && may(uploading)) chosen = plan_upload(view, now);
  if (!chosen && may(rewriting)) chosen = plan_rewrite(view, &row::is_half_removed);
  if (chosen) present_ = static_cast<kind>(chosen->index());
  if (chosen && *present_ <= rewriting) last_ = *present_;
  return chosen;
}

void offload_core::on_done(bool has_succeeded, std::int64_t now, std::uint64_t random) {
  backoff& own = pauses_[std::exchange(present_, std::nullopt).value()];
  own.failures = has_succeeded ? 0 : std::min(own.failures + 1, 16U);
  if (has_succeeded) return;
  const auto longest =
      static_cast<std::uint64_t>(std::min(last_retry_ns, first_retry_ns << own.failures));
  own.until = now + static_cast<std::int64_t>(longest / 2 + random % (longest / 2));
}

} // namespace troupe::jetstream
