#include "storage/log/group_table.hpp"

#include <algorithm>
#include <iterator>

#include "storage/log/thin_entry.hpp"

namespace troupe::storage {
namespace {

using indexed_entry = std::pair<const raft::log_index, logged_entry>;

raft::log_position position_of(const indexed_entry& one) {
  return {one.first, one.second.head.term};
}

raft::log_position position_before(const indexed_entry& one) {
  return {one.first - 1, one.second.term_before};
}

logged_entry logged_entry_of(const log_format::record& one, const record_place& place) {
  const raft::log_entry entry = log_format::entry_of(one);
  logged_entry logged{{entry.at.term, entry.kind, one.body_bytes},
                      raft::term_number{one.third},
                      place,
                      0,
                      one.body};
  if (one.kind != log_format::record_kind::thin_entry) return logged;
  const thin_entry thin = decode_thin_entry(*one.body).value_or(thin_entry{});
  logged.head.bytes = static_cast<uint32_t>(thin.whole_bytes);
  logged.draft = thin.salt;
  logged.members = nullptr;
  return logged;
}

} // namespace

void group_table::apply(const log_format::record& one, uint64_t part, uint64_t frame) {
  using log_format::record_kind;
  const record_place place{part, static_cast<uint32_t>(frame + one.offset), one.stored_bytes()};
  switch (one.kind) {
  case record_kind::entry:
  case record_kind::thin_entry:
  case record_kind::moved_entry: {
    auto& entries = groups_[one.group].entries;
    const raft::log_index index{one.first};
    if (one.kind != record_kind::moved_entry)
      entries.erase(entries.lower_bound(index), entries.end());
    entries.insert_or_assign(entries.end(), index, logged_entry_of(one, place));
    break;
  }
  case record_kind::committed:
    groups_[one.group].committed = {raft::log_index{one.first}, raft::term_number{one.second}};
    break;
  case record_kind::vote:
    groups_[one.group].vote = log_format::vote_of(one);
    groups_[one.group].vote_place = place;
    break;
  case record_kind::checkpoint:
    groups_[one.group].checkpoint = log_format::checkpoint_of(one);
    groups_[one.group].checkpoint_place = place;
    break;
  case record_kind::drop_entries:
    if (const auto found = groups_.find(one.group); found != groups_.end()) {
      found->second.entries.clear();
      found->second.committed = {};
    }
    break;
  case record_kind::drop_group:
    groups_.erase(one.group);
    break;
  case record_kind::forget_entries:
    break;
  }
}

bool group_table::link(const log_write& write) {
  const auto found = groups_.find(write.group);
  if (found == groups_.end() || found->second.entries.empty()) return true;
  auto& entries = found->second.entries;
  if (!write.entries.empty()) {
    const auto first = entries.find(write.entries.front().at.index);
    if (first != entries.begin() && position_of(*std::prev(first)) != position_before(*first))
      entries.erase(entries.begin(), first);
  }
  const raft::log_position applied = found->second.applied();
  const raft::log_position before = position_before(*entries.begin());
  const auto at = entries.find(applied.index);
  if (before == applied || (at != entries.end() && position_of(*at) == applied)) return true;
  // A checkpoint beyond the entries, or of another term, stands in for them.
  const bool is_replaced = before.index <= applied.index
                           && (write.entries.empty() || entries.rbegin()->first < applied.index);
  entries.clear();
  return is_replaced;
}

void group_table::link_all() {
  for (auto& [id, group] : groups_) {
    auto& entries = group.entries;
    const auto behind = entries.upper_bound(group.applied().index);
    auto first = behind, last = behind;
    for (auto at = group.applied(); last != entries.end() && position_before(*last) == at; ++last)
      at = position_of(*last);
    for (auto at = group.applied();
         first != entries.begin() && position_of(*std::prev(first)) == at;)
      at = position_before(*--first);
    entries.erase(entries.begin(), first);
    entries.erase(last, entries.end());
  }
}

void group_table::cut(raft::group_id group, raft::log_index from) {
  auto& entries = groups_.at(group).entries;
  entries.erase(entries.lower_bound(from), entries.end());
}

void group_table::doubt(raft::group_id group) {
  logged_group& one = groups_[group];
  if (!one.checkpoint) one.checkpoint = checkpoint_record{};
  one.checkpoint->is_in_doubt = true;
  one.checkpoint_place.part = 0;
}

void group_table::drop_parts_below(uint64_t part) {
  for (auto& [id, group] : groups_) {
    const auto last = std::find_if(group.entries.rbegin(), group.entries.rend(),
                                   [&](const auto& one) { return one.second.place.part < part; });
    group.entries.erase(group.entries.begin(), last.base());
  }
  std::erase_if(groups_, [](const auto& one) {
    return !one.second.vote && !one.second.checkpoint && one.second.entries.empty();
  });
}

stored_group group_table::load(raft::group_id group) const {
  stored_group stored;
  const auto found = groups_.find(group);
  if (found == groups_.end()) return stored;
  const logged_group& one = found->second;
  stored.vote = one.vote.value_or(vote_record{});
  stored.checkpoint = one.checkpoint;
  stored.committed = one.committed;
  stored.before_entries =
      one.entries.empty() ? one.applied() : position_before(*one.entries.begin());
  stored.entries.reserve(one.entries.size());
  for (const auto& [index, entry] : one.entries) {
    stored.entries.push_back(entry.head);
    if (entry.head.kind == raft::entry_kind::members && index > one.applied().index)
      stored.member_changes.push_back({{index, entry.head.term}, entry.head.kind, entry.members});
  }
  return stored;
}

std::map<uint64_t, uint64_t> group_table::needed_bytes() const {
  std::map<uint64_t, uint64_t> bytes;
  for (const auto& [id, group] : groups_) {
    for (const record_place& place : {group.vote_place, group.checkpoint_place})
      bytes[place.part] += place.bytes;
    for (auto at = group.entries.upper_bound(group.applied().index); at != group.entries.end();
         ++at)
      bytes[at->second.place.part] +=
          at->second.place.bytes + (at->second.draft != 0 ? at->second.head.bytes : 0);
  }
  return bytes;
}

} // namespace troupe::storage
