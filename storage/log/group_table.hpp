// The state that the log's records build: each group's vote and checkpoint, and the places of
// its entries. A start and a commit apply records in the same way.
//
// Pure. An entry costs about 100 bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/log/log_format.hpp"
#include "storage/log/log_records.hpp"

namespace troupe::storage {

struct record_place {
  uint64_t part = 0; // 0: the record is in no part yet
  uint32_t offset = 0, bytes = 0;
};

struct logged_entry {
  entry_head head;
  raft::term_number term_before{};
  record_place place;
  uint64_t draft = 0; // the salt of the draft that has its messages, if it is thin
  std::shared_ptr<const std::string> members; // the body of a change of members
};

struct logged_group {
  std::optional<vote_record> vote;
  std::optional<checkpoint_record> checkpoint;
  record_place vote_place, checkpoint_place;
  raft::log_position committed; // as a record has named it; no retirement copies that
  /// Consecutive and linked to the checkpoint, except while a start applies records.
  std::map<raft::log_index, logged_entry> entries;

  raft::log_position applied() const { return checkpoint ? checkpoint->at : raft::log_position{}; }
};

class group_table {
public:
  /// `frame` is the offset of the record's frame in its part.
  void apply(const log_format::record& one, uint64_t part, uint64_t frame);
  /// After the records of a write: drops the entries that it has cut off. False if it has left
  /// entries that do not follow the checkpoint.
  bool link(const log_write& write);
  /// After the records of a start: keeps the entries whose chain to the checkpoint is unbroken.
  void link_all();
  /// Drops the group's entries from this one on.
  void cut(raft::group_id group, raft::log_index from);
  /// Gives the group a checkpoint in doubt, which is in no part yet.
  void doubt(raft::group_id group);
  /// Drops the entries in parts below this one, and all before them.
  void drop_parts_below(uint64_t part);

  const std::map<raft::group_id, logged_group>& groups() const { return groups_; }
  stored_group load(raft::group_id group) const;
  /// For each part, the bytes that have to be written again before it goes.
  std::map<uint64_t, uint64_t> needed_bytes() const;

private:
  std::map<raft::group_id, logged_group> groups_;
};

} // namespace troupe::storage
