// The part of a member's log that stays in memory: the terms of all entries, and the newest
// entries themselves. Older entries cost 16 bytes a term.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/raft/ids.hpp"

namespace troupe::raft {

inline std::uint64_t body_size(const log_entry& entry) {
  return entry.body ? entry.body->size() : 0;
}

/// Orders logs by their last entries, as elections do.
inline auto log_rank(log_position last) { return std::pair{last.term, last.index}; }

class log_tail {
public:
  explicit log_tail(log_position before = {}) : before_(before), last_(before) {}

  /// The entries follow this one.
  log_position before() const { return before_; }
  log_position last() const { return last_; }
  /// Known from `before` to `last`.
  std::optional<term_number> term_at(log_index index) const;
  log_position position(log_index index) const;
  bool holds(log_position at) const { return term_at(at.index) == at.term; }
  /// The last entry whose index and term are both at most those given; `before` if there is none.
  log_position last_within(log_position bound) const;

  /// nullptr unless it is in memory with its body.
  const log_entry* find(log_index index) const;
  /// The bytes of the unreleased commands in (`after`, `through`], and the overhead of each entry.
  std::uint64_t weight(log_index after, log_index through) const;
  /// Memory has no entry up to here.
  log_index released() const { return last_.index - (slots_.size() - first_slot_); }

  /// `size` is that of its body, which is missing if it stays on the disk.
  void append(log_entry entry, std::uint64_t size);
  /// Removes the entries behind `index`.
  void cut_after(log_index index);
  /// Frees the entries up to `index`; their terms stay.
  void release_through(log_index index);
  /// Makes `index` the new `before`, unless that is later.
  void forget_through(log_index index);
  /// Forgets the oldest entries while there are many terms, but none behind `limit`.
  void forget_old_terms(log_index limit);

private:
  struct slot {
    log_entry entry;
    std::uint64_t end = 0; // bytes of all commands up to this entry
    bool has_body = false;
  };

  std::uint64_t end_of(log_index index) const;

  log_position before_, last_;
  std::vector<log_position> term_starts_; // of the terms after that of `before_`
  std::vector<slot> slots_;               // those from `first_slot_` on end with `last_`
  std::size_t first_slot_ = 0;
  std::uint64_t released_end_ = 0;
};

} // namespace troupe::raft
