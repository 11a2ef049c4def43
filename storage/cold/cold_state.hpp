// Gives a stream's folder a cold part that comes from elsewhere: from a peer, or from the objects.
//
// A *state* is one record with all rows, their removals and all orders. It replaces `cold.log`
// while no store is open. The next opening drops the local messages before its boundary, and lets
// the stream go on there if it had ended earlier. So the folder may be empty, or have older
// messages and rows. That opening fetches the lists that it lacks from the cold store.
//
// The functions that take files wait for the disk.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "storage/cold/cold_log.hpp"

namespace troupe::storage {

/// Names a row's list file.
struct cold_list_id {
  uint64_t row = 0, salt = 0;
  bool operator==(const cold_list_id&) const = default;
};
void fields(auto& io, cold_list_id& x) { io(x.row, x.salt); }

/// Returns whether a start would take the record as a state: its rows are sound, and ascend.
bool is_cold_state(const cold_record& state);

/// Returns the lists of the state's rows that the folder lacks, the oldest first. An opening
/// removes those that are written meanwhile, unless the state is installed first.
result<std::vector<cold_list_id>> missing_cold_lists(const stream_files& files,
                                                     const cold_record& state);

/// Replaces `cold.log`; running it again does no harm. `state.number` is at least that of the last
/// record that the folder's segments state, which an opening reports. Errors: `malformed` unless it
/// is_cold_state(), and those of the disk.
result<void> install_cold_state(const stream_files& files, cold_record state);

} // namespace troupe::storage
