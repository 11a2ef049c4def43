// Makes cold segments from rows, and describes and applies the removal of their messages.
//
// On the store's thread. Only open_cold_segment() waits.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/cold/cold_change.hpp"
#include "storage/index/run_walk.hpp"

namespace troupe::storage {

/// Makes a segment that no index has yet. Its list stays in memory. Errors: `malformed`.
result<std::shared_ptr<segment>> make_cold_segment(const stream_files& files,
                                                   const message_index& index, const cold_row& row,
                                                   std::string list);
/// The same from the row's list file. Only if that is damaged or missing does it ask the cold
/// store.
result<std::shared_ptr<segment>> open_cold_segment(const stream_files& files,
                                                   const message_index& index, const cold_row& row);

/// Returns the ranges of a removal, or nothing unless it fits the segment.
std::optional<std::vector<sequence_range>> ranges_of(const cold_removal& removal,
                                                     const segment& in);
/// Takes a fitting removal off the segment alone, and returns what has gone.
removed take_off_cold(segment& in, const cold_removal& removal,
                      std::span<const sequence_range> ranges);
/// Returns all that has left a segment since its object was built.
cold_removal removals_so_far(const segment& in);

/// Hears of the messages that one run loses; they ascend.
using removal_listener =
    std::function<void(std::string_view subject, std::vector<stream_seq> gone)>;
/// Describes the removal of the segment's messages in joined ranges, but for `first_time`. It looks
/// at all subjects, or only at the one that they have. Returns nothing at a miss.
std::optional<cold_removal> describe_removal(page_reader& pages, segment& in,
                                             const std::vector<sequence_range>& ranges,
                                             std::optional<std::string_view> subject,
                                             const removal_listener& listener);

} // namespace troupe::storage
