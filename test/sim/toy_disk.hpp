// The durable part of one group's log, for `toy_replica`. It refuses a write that does not fit.
#pragma once

#include <cstddef>
#include <vector>

#include "actors/raft/log_tail.hpp"
#include "protocol/invariant.hpp"
#include "storage/log/log_records.hpp"

namespace troupe::raft::toy {

struct toy_disk {
  storage::vote_record vote;
  std::optional<storage::checkpoint_record> checkpoint;
  std::optional<membership> newest_members;
  log_position before;
  std::vector<log_entry> entries;

  log_position last() const { return entries.empty() ? before : entries.back().at; }

  void apply(const storage::log_write& write) {
    if (write.newest_members) newest_members = write.newest_members;
    if (write.vote) vote = *write.vote;
    if (write.checkpoint) checkpoint = write.checkpoint;
    const log_position kept = checkpoint.value().at;
    if (write.drops_entries) {
      entries.clear();
      before = kept;
    }
    invariant(kept.index <= last().index);
    if (write.entries.empty()) return;
    const log_index first = write.entries.front().at.index;
    invariant(first > kept.index && first <= last().index + 1);
    entries.resize(first - before.index - 1);
    invariant(last().term == write.term_before);
    entries.insert(entries.end(), write.entries.begin(), write.entries.end());
  }

  /// Drops the entries up to the checkpoint.
  void retire() {
    if (!checkpoint) return;
    const auto count = static_cast<std::ptrdiff_t>(checkpoint->at.index - before.index);
    entries.erase(entries.begin(), entries.begin() + count);
    before = checkpoint->at;
  }

  /// Loses the vote, and all entries behind the checkpoint but `kept`.
  void damage(std::size_t kept) {
    if (!checkpoint) return;
    checkpoint->is_in_doubt = true;
    vote = {};
    entries.resize(std::min(entries.size(), checkpoint->at.index - before.index + kept));
  }

  std::vector<log_entry> read(log_index from, std::uint64_t most_bytes) const {
    std::vector<log_entry> found;
    if (from <= before.index) return found;
    std::uint64_t bytes = 0;
    for (std::size_t i = from - before.index - 1; i < entries.size() && bytes < most_bytes; ++i) {
      found.push_back(entries[i]);
      bytes += body_size(entries[i]);
    }
    return found;
  }

  storage::stored_group load() const {
    storage::stored_group stored{vote, checkpoint, newest_members, before, {}, {}};
    for (const log_entry& entry : entries) {
      stored.entries.push_back(
          {entry.at.term, entry.kind, static_cast<std::uint32_t>(body_size(entry))});
      if (entry.kind == entry_kind::members && entry.at.index > checkpoint.value().at.index)
        stored.member_changes.push_back(entry);
    }
    return stored;
  }
};

} // namespace troupe::raft::toy
