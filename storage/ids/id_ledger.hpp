// The message ids of a duplicate window, by sequence. They may arrive in any order.
//
// Pure. 32 bytes for each id; O(1) for one behind the last, otherwise O(log n).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "storage/ids/stored_id.hpp"

namespace troupe::storage {

class id_ledger {
public:
  /// False: its sequence has an id already, or is forgotten.
  bool add(const stored_id& id);
  /// The first `at_most` of those from `from` to before `end`.
  std::vector<stored_id> between(stream_seq from, stream_seq end, size_t at_most = SIZE_MAX) const;

  /// The window has passed the sequences up to this one.
  void forget_through(stream_seq last);
  stream_seq forgotten() const { return forgotten_; }
  /// The sequences behind this one are given again.
  void forget_after(stream_seq last);

private:
  static constexpr uint64_t page_sequences = 1024;

  std::map<uint64_t, std::vector<stored_id>> pages_; // each is sorted, and none is empty
  stream_seq forgotten_{};                           // the first page may still have such ids
};

} // namespace troupe::storage
