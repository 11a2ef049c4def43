// The changes of a stream's cold part, as its log and the entries of its group have them.
// docs/internals/cold-storage.md specifies the bytes.
//
// A change has all that a replica needs to apply it, so only a leader reads an object's index.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

/// A small message that its row has too, so that it is read and removed without the cold store.
struct carried_message {
  uint32_t distance = 0; // from the row's first sequence
  uint32_t offset = 0;   // in the expanded segment
  bool has_headers = false;
  std::string record;

  bool operator==(const carried_message&) const = default;
};
void fields(auto& io, carried_message& m) { io(m.distance, m.offset, m.has_headers, m.record); }

/// Describes one object, which has the messages of a range of sequences. It never changes.
struct cold_row {
  std::string name;
  uint64_t number = 0; // ascends with the ranges, from 1; a rewritten object keeps it
  stream_seq first{}, end{};
  uint64_t salt = 0;
  uint32_t size = 0;
  uint32_t index_offset = 0, index_bytes = 0;
  uint32_t list_offset = 0;   // within the index; its head follows the list
  uint32_t plain_bytes = 0;   // of the expanded segment
  uint32_t directory_sum = 0; // of the bytes from the index to the first chunk
  int64_t first_time = 0;
  std::string secret{};                   // empty: not encrypted
  uint64_t generation = 0;                // counts the objects that this range has had before
  int64_t time_before = 0;                // of the last message of the range before
  std::vector<carried_message> carried{}; // by their distances

  /// Returns null unless the row carries that message.
  const carried_message* find_carried(stream_seq sequence) const;

  bool operator==(const cold_row&) const = default;
};
void fields(auto& io, cold_row& r) {
  io(r.name, r.number, r.first, r.end, r.salt, r.size, r.index_offset, r.index_bytes, r.list_offset,
     r.plain_bytes, r.directory_sum, r.first_time, r.secret, r.generation, r.time_before,
     r.carried);
}

/// What is left of a run in an object's list. Sequences are distances from the row's first.
struct cold_run {
  uint32_t stored_first = 0; // names the run
  uint32_t messages = 0, first = 0, last = 0;
};
void fields(auto& io, cold_run& r) { io(r.stored_first, r.messages, r.first, r.last); }

/// Messages that an object has, and its stream no more.
struct cold_removal {
  std::string ranges; // as format::encode_ranges() writes them
  uint64_t bytes = 0, record_bytes = 0;
  std::vector<cold_run> runs; // that have lost one of them
  int64_t first_time = 0;     // of the first message that stays
  bool has_erasure = false;
};
void fields(auto& io, cold_removal& r) {
  io(r.ranges, r.bytes, r.record_bytes, r.runs, r.first_time, r.has_erasure);
}

/// An object takes the place of local messages, or of an earlier object with its number.
struct cold_stored {
  cold_row row;
  cold_removal removed; // since the object was built
  std::string list;     // the content of its list file; not in the log
};
void fields(auto& io, cold_stored& c) { io(c.row, c.removed, c.list); }

struct cold_subject_removal {
  std::string subject;
  uint64_t messages = 0;
  stream_seq last{}; // as removal_facts::last_paged
};
void fields(auto& io, cold_subject_removal& s) { io(s.subject, s.messages, s.last); }

/// Removes messages of one object.
struct cold_removed {
  uint64_t number = 0;
  cold_removal removed;
  std::vector<cold_subject_removal> subjects; // not in the log
};
void fields(auto& io, cold_removed& c) { io(c.number, c.removed, c.subjects); }

/// The way of an object that no row names.
enum class cold_stage : uint8_t {
  announced, // a leader may be uploading it
  unused,    // replaced, expired or without messages
  ordered,   // to be deleted, some claims after `claim`
  deleted,   // ends the entry
};

/// Moves such an object to a stage. A row that still names it has no messages, and goes.
struct cold_order {
  std::string name;
  cold_stage stage = cold_stage::announced;
  uint64_t claim = 0;
};
void fields(auto& io, cold_order& c) { io(c.name, c.stage, c.claim); }

using cold_change = std::variant<cold_stored, cold_removed, cold_order>;

/// Returns the message that a change erases; an erasure has only one.
std::optional<stream_seq> erased_by(const cold_change& change);

} // namespace troupe::storage
