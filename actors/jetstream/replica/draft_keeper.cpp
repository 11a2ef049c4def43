#include "actors/jetstream/replica/draft_keeper.hpp"

#include <algorithm>
#include <utility>

#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/reactor.hpp"
#include "protocol/jetstream/asset_options.hpp"

namespace troupe::jetstream {
namespace {

constexpr raft::log_index open_draft_end{UINT64_MAX};
/// A follower's log may be so many drafts ahead of its store.
constexpr std::size_t max_draft_plans = 4;
/// The files wait no longer for entries that do not get committed.
constexpr int pauses_of_stall = 8;

} // namespace

draft_keeper::draft_keeper(draft_parts parts)
    : p_(std::move(parts)), counted_(p_.member.last().index), written_(counted_) {
  if (p_.member.has_log())
    p_.member.set_drafting([this](storage::log_write& write) { on_write(write); });
}

void draft_keeper::set_urgent(bool is_urgent) {
  is_urgent_ = is_urgent;
  if (is_urgent) give_up();
}

void draft_keeper::give_up() {
  core_.reset();
  if (plans_.empty()) return;
  core_.on_outcome(false);
  plans_.clear();
  drafting_.set(0);
  p_.core.store().drop_draft();
}

/// A leader holds its publishers at a sixteenth of the room, and would wait for its own draft.
bool draft_keeper::may_begin() const {
  const draft_limits& limits = p_.disk.drafts;
  const auto bytes = static_cast<std::int64_t>(limits.bytes);
  const std::int64_t limit = p_.core.usage().server().limit;
  const std::int64_t streams =
      std::min(limits.streams, static_cast<std::int64_t>(p_.max_backlog / limits.bytes));
  return !is_urgent_ && plans_.size() < max_draft_plans
         && (!plans_.empty() || p_.disk.drafting < streams) && p_.max_backlog >= 4 * limits.bytes
         && (limit < 0 || limit / 16 >= 2 * bytes)
         && (!p_.disk.volume || p_.disk.volume->room() / 16 >= 2 * bytes)
         && p_.core.store().suits_drafts(limits.bytes) && !is_lazy_stream(p_.core.config());
}

void draft_keeper::end_plan() {
  plans_.back().entries.last = counted_;
  plans_.back().bytes = core_.end();
}

void draft_keeper::on_entry(raft::log_index index, entry_size size, nanos now) {
  counted_ = index;
  core_.on_entry(size, p_.member.unlogged_bytes(), now);
  if (core_.wants_end(now)) end_plan();
  if (!core_.wants_draft() || !may_begin()) return;
  core_.begin(now);
  if (plans_.empty()) applied_at_ = now;
  const storage::stream_store& store = p_.core.store();
  plans_.push_back({{index + 1, open_draft_end,
                     std::make_shared<storage::draft>(random_seed() | 1, store.marks().live,
                                                      store.files().key)}});
  drafting_.set(1);
}

void draft_keeper::on_proposed(raft::log_index index, entry_size size, nanos now) {
  on_entry(index, size, now);
  advance(now);
}

void draft_keeper::on_write(storage::log_write& write) {
  if (write.drops_entries) {
    give_up();
    counted_ = written_ = raft::log_index{};
  }
  if (write.entries.empty()) return;
  const raft::log_index first = write.entries.front().at.index;
  if (first <= written_) { // they replace others
    give_up();
    counted_ = first - 1;
  }
  written_ = write.entries.back().at.index;
  for (const raft::log_entry& entry : write.entries)
    if (entry.at.index > counted_)
      on_entry(entry.at.index, entry.body ? size_of_entry(*entry.body) : entry_size{},
               p_.turns.home().now());
  for (const plan& one : plans_)
    if (one.entries.first <= written_ && one.entries.last >= first)
      write.drafts.push_back(one.entries);
  if (!write.drafts.empty()) write.committed = p_.member.last_committed();
}

bool draft_keeper::follow(plan& one) {
  storage::stream_store& store = p_.core.store();
  if (one.in_store == stage::planned) {
    if (applied_ + 1 < one.entries.first) return false;
    p_.take_unit(); // or a checkpoint could fall due within the draft
    store.begin_draft(one.entries.file);
    one.in_store = stage::staging;
  }
  if (one.in_store == stage::taken) return true;
  if (applied_ < one.entries.last) return false;
  one.in_store = stage::taken;
  if (one.bytes < p_.disk.drafts.min_bytes()) store.drop_draft();
  else store.end_draft();
  if (const std::uint64_t unit = p_.take_unit(); unit != 0) adoptions_.push_back(unit);
  return true;
}

void draft_keeper::follow_plans(nanos now) {
  const raft::log_index applied = p_.member.applied().index;
  if (std::exchange(applied_, applied) != applied) applied_at_ = now;
  if (p_.member.writable() < p_.member.last().index) core_.on_busy(now);
  if (core_.wants_end(now)) end_plan();
  const bool is_broken = !p_.core.store().is_drafting()
                         && std::ranges::contains(plans_, stage::staging, &plan::in_store);
  if (is_broken || now >= applied_at_ + pauses_of_stall * p_.disk.drafts.pause) return give_up();
  for (plan& one : plans_)
    if (!follow(one)) break;
  std::erase_if(plans_, [this](const plan& one) {
    return one.in_store == stage::taken && one.entries.last <= written_;
  });
  if (plans_.empty()) drafting_.set(0);
}

void draft_keeper::on_written(std::uint64_t unit, bool has_adopted) {
  if (std::erase(adoptions_, unit) > 0) core_.on_outcome(has_adopted);
}

nanos draft_keeper::next_due() const {
  if (plans_.empty()) return nanos::max();
  return std::min(core_.next_due(), applied_at_ + pauses_of_stall * p_.disk.drafts.pause);
}

} // namespace troupe::jetstream
