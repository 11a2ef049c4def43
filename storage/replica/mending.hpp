// Writes the damaged and missing segments of a replica anew, with messages from its peers.
//
// A mended segment waits under a temporary name, and takes its place while no store writes. The
// file `hole` stands in the folder from then until the repair has ended, since the damage may have
// cost removals too, and no segment shows that.
//
// All but `find_flaws` wait for the disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/replica/entry_format.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

/// The worse, the higher.
enum class hole_kind : uint8_t {
  none = 0,
  messages = 1,  // or their removals
  consumers = 2, // perhaps messages too
  all = 3,       // the files differ from the leader's, and no damage says where
};

/// A damaged segment, or the place of missing ones.
struct segment_flaw {
  uint64_t number = 0, last_number = 0;
  bool has_file = false;
  stream_seq first{}, end{};
  std::vector<sequence_range> missing{}; // joined
  stream_seq live{};                     // the stream has no message before it
  uint64_t intact = 0;                   // records of messages in the file, from `first` on
  // These are for the stream's last segment.
  raft::log_position mark{};
  int64_t last_time = 0;
  uint64_t cold_record = 0;
};

/// Of a store that has not changed since it was opened, in their order. `reached`: a state that the
/// files are known to have had, or zeros.
std::vector<segment_flaw> find_flaws(const stream_store& store,
                                     const format::store_digest& reached);

/// `fetched`: the messages among the missing sequences, as effects in their order.
result<void> write_mended(const stream_files& files, uint64_t stream_id, const segment_flaw& flaw,
                          std::string_view fetched);

/// The work between two openings of a replica's files. It may be repeated.
struct mending_order {
  hole_kind kind = hole_kind::messages;
  std::vector<uint64_t> suspects{}; // the next opening reads these segments, not their summaries
  std::vector<uint64_t> mended{};
  bool discards = false; // all segments move to the quarantine, and the cold part goes
  std::shared_ptr<const cold_record> cold_state{}; // a peer's, whose lists are in the folder
};
result<void> carry_out(const stream_files& files, const mending_order& order);

result<hole_kind> read_hole(file_system& files, const std::string& directory);
result<void> write_hole(file_system& files, const std::string& directory, hole_kind kind);
/// `has_new_consumers`: the copy of a damaged consumer log moves to the quarantine.
result<void> close_hole(const stream_files& files, bool has_new_consumers);

} // namespace troupe::storage
