#include "actors/raft/lineage_core.hpp"

#include <algorithm>

namespace troupe::raft {
namespace {

void drop_stranger_flags(std::vector<peer_mark>& peers) {
  std::erase_if(peers, [](const peer_mark& one) { return one.mark.run == 0; });
}

} // namespace

lineage_core::lineage_core(lineage_record stored, store_mark found, std::set<group_id> groups)
    : record_(std::move(stored)), unsettled_(std::move(groups)), is_new_(record_.runs.empty()) {
  std::vector<store_mark>& runs = record_.runs;
  if (!is_new_) runs.back().frames = found.frames;
  runs.push_back({first_run_from(std::max(found.run, (is_new_ ? 0 : runs.back().run) + 1)), 0});
  if (runs.size() > most_runs) runs.erase(runs.begin());
}

std::uint64_t lineage_core::first_run_from(std::uint64_t earliest) const {
  if (record_.runs.empty()) return earliest;
  return earliest + (record_.runs.back().run + store_tags - earliest % store_tags) % store_tags;
}

// A run before the first one is that of a replaced disk, or too long ago for a verdict.
bool lineage_core::has_reached(store_mark mark, std::uint64_t frames) const {
  const std::vector<store_mark>& runs = record_.runs;
  if (mark.run == runs.back().run) return mark.frames <= frames;
  const auto own = std::ranges::find(runs, mark.run, &store_mark::run);
  return own == runs.end() ? mark.run < runs.front().run : mark.frames <= own->frames;
}

// A known peer has told its mark of an earlier disk already. Old stores have runs without a tag.
bool lineage_core::may_be_of_replaced_disk(store_mark mark, node_id witness) const {
  const std::uint64_t first = record_.runs.front().run, tag = record_.runs.back().run % store_tags;
  return first != 0 && first % store_tags == tag && mark.run % store_tags != tag
         && std::ranges::count(record_.peers, witness, &peer_mark::node) != 1;
}

bool lineage_core::on_beat(const beat& from, const beat& own, std::uint64_t frames) {
  const bool is_member = from.facts.domain == own.facts.domain && own.facts.domain != domain_id{};
  if (from.sender == own.sender || !(is_member || is_new_)) return false;
  const auto seen = std::ranges::find(from.peer_stores, own.sender, &peer_mark::node);
  const bool is_behind = seen != from.peer_stores.end() && !has_reached(seen->mark, frames);
  const bool is_unproven =
      is_behind && !is_new_ && may_be_of_replaced_disk(seen->mark, from.sender);
  // A peer that hears this node has compared its store with the mark that is replaced here.
  if (is_member && from.store.run != 0 && std::ranges::count(from.hears, own.start) != 0)
    remember(from.sender, from.store);
  if (!is_behind) return false;
  if (is_unproven && !may_be_of_replaced_disk(seen->mark, from.sender)
      && record_.peers.size() < most_peers)
    record_.peers.push_back({from.sender, {}}); // it has just been remembered
  unknown_run_ = std::max(unknown_run_, seen->mark.run);
  is_old_ = !is_new_;
  const bool is_news = is_old_ && !is_unproven && !std::exchange(is_proven_old_, true);
  if (is_new_ || unsettled_.empty()) begin_anew();
  return is_news;
}

void lineage_core::remember(node_id peer, store_mark mark) {
  std::vector<peer_mark>& peers = record_.peers;
  auto known = std::ranges::find(peers, peer, &peer_mark::node);
  if (known == peers.end()) {
    if (peers.size() >= most_peers) peers.erase(peers.begin());
    known = peers.insert(peers.end(), {peer, {}});
  }
  if (known->mark.run != mark.run) is_urgent_ = true;
  known->mark = mark;
}

void lineage_core::fill(beat& own, std::uint64_t frames) const {
  own.peer_stores = record_.peers;
  drop_stranger_flags(own.peer_stores);
  if (unknown_run_ == 0 && saved_.runs == record_.runs)
    own.store = {record_.runs.back().run, frames};
}

void lineage_core::settle(group_id group) {
  unsettled_.erase(group);
  if (unsettled_.empty() && unknown_run_ != 0) begin_anew();
}

void lineage_core::begin_anew() {
  const std::uint64_t last = std::max(record_.runs.back().run, unknown_run_);
  record_.runs.assign(1, {first_run_from(last + 1), 0});
  drop_stranger_flags(record_.peers);
  unknown_run_ = 0;
  is_urgent_ = true;
}

} // namespace troupe::raft
