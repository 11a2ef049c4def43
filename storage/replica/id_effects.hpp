// From level 2 on, a slice or a patch of removals ends with the message ids of its sequences.
//
// Pure.
#pragma once

#include <cstddef>
#include <string>

#include "storage/replica/entry_format.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

/// `end`, or an earlier one if the ids from `from` on are too many for one note.
inline stream_seq end_of_id_page(const stream_store& store, stream_seq from, stream_seq end) {
  constexpr size_t most_ids = 8192;
  const auto ids = store.ids().ledger().between(from, end, most_ids + 1);
  return ids.size() > most_ids ? ids.back().sequence : end;
}

inline void put_id_page(std::string& out, const stream_store& store, stream_seq from,
                        stream_seq end) {
  for (const stored_id& id : store.ids().ledger().between(from, end))
    format::put_id(out, hashed_id(id.hash), id.sequence, id.time);
}

} // namespace troupe::storage
