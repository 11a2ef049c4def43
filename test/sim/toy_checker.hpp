// The safety of a simulated Raft group, and the rare paths that it has taken.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>

#include "actors/raft/raft_core.hpp"

namespace troupe::raft::toy {

enum class toy_path : std::uint8_t {
  election,
  leader_in_doubt,
  hand_over,
  resignation,
  refusal,
  replaced_entries,
  rewind,
  lost_write,
  read_for_follower,
  read_for_owner,
  dropped_entries,
  transfer,
  transfer_before_last,
  end_of_doubt,
  promotion,
  removal,
  confirmed_read,
  slow_owner,
  lost_lazy_write,
  vouched_vote,
};

inline constexpr std::array toy_path_names{
    "a leader was elected",
    "a leader was elected while in doubt",
    "a follower campaigned on timeout_now",
    "a leader resigned",
    "a follower refused an append",
    "a follower replaced entries",
    "a deposed leader rewound",
    "a crash lost a write",
    "entries were read for a follower",
    "entries were read for the owner",
    "the log had dropped the entries of a read",
    "a transfer was installed",
    "an install kept later entries",
    "a doubt ended",
    "a voter was added",
    "a voter was removed",
    "a read was confirmed",
    "a follower withheld its ack",
    "a crash lost a lazy write",
    "a vote in doubt counted as sound",
};

struct toy_violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline void demand(bool holds, const char* otherwise) {
  if (!holds) throw toy_violation{otherwise};
}

class toy_checker {
public:
  void count(toy_path path) { ++paths.at(static_cast<std::size_t>(path)); }

  void on_leader(const member_log& log, incarnation of) {
    const auto [known, is_new] = leaders_.emplace(log.term(), of);
    demand(known->second == of, "a term has two leaders");
    if (!is_new) return;
    count(toy_path::election);
    if (log.is_in_doubt()) count(toy_path::leader_in_doubt);
    for (const auto& [index, entry] : committed_)
      demand(entry.seen_in >= log.term() || index < log.tail().before().index
                 || log.tail().holds({index, entry.term}),
             "a leader lacks a committed entry");
  }

  /// The entries behind `known` are new.
  void on_commit(const member_log& log, log_index known) {
    for (log_index i = std::max(known + 1, log.tail().before().index); i <= log.committed();
         i = i + 1) {
      const term_number term = log.tail().position(i).term;
      demand(committed_.emplace(i, committed_entry{term, log.term()}).first->second.term == term,
             "an index has two committed entries");
    }
    if (log.committed() <= highest_commit || log.is_in_doubt()) return;
    highest_commit = log.committed();
    committers = log.members();
    const membership& now = log.history().at(highest_commit);
    if (now.voters.empty()) return;
    if (now.voters.size() > members.voters.size()) count(toy_path::promotion);
    if (now.voters.size() < members.voters.size()) count(toy_path::removal);
    members = now;
  }

  /// A committed command has led to this state; its client has the answer.
  void on_applied(log_index index, std::uint64_t sum) {
    demand(sums_.emplace(index, sum).first->second == sum, "two replicas differ at one index");
  }
  log_index last_answered() const { return sums_.empty() ? log_index{} : sums_.rbegin()->first; }
  std::uint64_t sum_at(log_index index) const {
    const auto later = sums_.upper_bound(index);
    return later == sums_.begin() ? 0 : std::prev(later)->second;
  }
  std::uint64_t last_sum() const { return sum_at(last_answered()); }

  std::array<std::size_t, toy_path_names.size()> paths{};
  log_index highest_commit{};
  membership members;    // as of then
  membership committers; // of that commit; their own entry may never be committed

private:
  struct committed_entry {
    term_number term{}, seen_in{};
  };

  std::map<term_number, incarnation> leaders_;
  std::map<log_index, committed_entry> committed_;
  std::map<log_index, std::uint64_t> sums_;
};

} // namespace troupe::raft::toy
