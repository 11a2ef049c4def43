// A patch tells a replica with a hole what a peer has of some sequences.
//
// A committed sequence never changes its content and a removed message never returns, so the peer
// may be ahead or behind. It answers for its cold messages with a `cold_range`, and says nothing of
// their removals.
//
// No I/O that waits. On the stream's reactor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/replica/replica_files.hpp"

namespace troupe::storage {

enum class patch_content : uint8_t {
  messages, // each one that is there
  removals, // as a slice that `replica_files::apply_slice` takes
};

struct store_patch {
  transfer_slice slice;
  bool is_lacking = false; // the store knows nothing of the sequences before `slice.next`
};

/// A bounded part from the front of `wanted`. `unknown`, which is joined: the lack of a message
/// there does not mean that it was removed. Errors: a message is damaged or cannot be read.
result<store_patch> read_patch(const stream_store& store, sequence_range wanted,
                               patch_content content, const std::vector<sequence_range>& unknown);

/// The number of its effects. Nothing unless all have that content, ascend and lie in the range.
std::optional<uint64_t> check_patch(std::string_view bytes, sequence_range range,
                                    patch_content content);

} // namespace troupe::storage
