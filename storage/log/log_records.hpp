// A Raft group's writes to the node's log, and its stored state at a start.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/raft/ids.hpp"

namespace troupe::storage {

class draft;

struct vote_record {
  raft::term_number term{};
  raft::node_id candidate{}; // none: it has not voted in this term
  raft::incarnation of{};
  bool operator==(const vote_record&) const = default;
};

struct checkpoint_record {
  raft::log_position at;    // the group's own files are durable up to here
  raft::membership members; // as of `at`
  bool is_in_doubt = false, is_receiving = false;
  raft::log_index sound_since{}; // the entry that ended the last doubt
  std::string state;             // the state machine's, a few bytes
  bool stands_in = false;        // the files reach `at`, and the log has lost the entries before it
  bool is_lazy = false;          // later writes may be acked and lost, so a start is in doubt
  bool operator==(const checkpoint_record&) const = default;
};

/// The messages of these entries are to go into a draft, behind those of the entries before them.
struct drafted_entries {
  raft::log_index first{}, last{};
  std::shared_ptr<draft> file;
};

/// Takes effect in the order of its members, and survives a crash as a whole or not at all.
struct log_write {
  raft::group_id group{};
  /// Kept in a file of their own, so that damage to the log does not take them along.
  std::optional<raft::membership> newest_members{};
  std::optional<vote_record> vote{};
  bool drops_entries = false; // all that it has: a transfer replaces them
  std::optional<checkpoint_record> checkpoint{};
  raft::term_number term_before{}; // of the entry before the first one
  /// Consecutive. They replace the stored ones from the first one's index on.
  std::vector<raft::log_entry> entries{};
  /// Entries up to the checkpoint hold an erased message: their parts go within a minute.
  bool forgets_entries = false;
  bool drops_group = false; // it has left this node
  /// It needs no sync. A power cut may take it, and then takes all later writes too.
  bool is_lazy = false;
  std::vector<drafted_entries> drafts{}; // the log may ignore them
  /// With drafts: a committed entry, which the group's own files will show only later.
  raft::log_position committed{};
};

struct entry_head {
  raft::term_number term{};
  raft::entry_kind kind = raft::entry_kind::empty;
  std::uint32_t bytes = 0;
};

struct stored_group {
  vote_record vote;
  /// Nothing: the log does not know the group. After damage to the log it is in doubt.
  std::optional<checkpoint_record> checkpoint;
  std::optional<raft::membership> newest_members;
  /// The entries that can be read follow this one; it is never beyond the checkpoint.
  raft::log_position before_entries;
  std::vector<entry_head> entries;
  std::vector<raft::log_entry> member_changes; // those behind the checkpoint, with their bodies
  raft::log_position committed{};              // the last that a write has named; may be gone
};

} // namespace troupe::storage
