// Changes the cold part of a store: moves its boundary, and removes cold messages.
//
// A leader first *describes* a change, which may need an object's index. Applying it needs only
// local files, so no follower waits for the cold store.
//
// Owned by its store.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/cold/cold_ledger.hpp"
#include "storage/cold/object_builder.hpp"
#include "storage/index/paged_upkeep.hpp"
#include "storage/segment/stream_reader.hpp"

namespace troupe::storage {

class cold_keeper {
public:
  /// The parts of the store. They outlive this object.
  struct parts {
    const stream_files& files;
    message_index& index;
    page_reader& pages;
    paged_upkeep& upkeep;
    cold_ledger& ledger;
    stream_writer& writer;
    std::optional<stream_reader>& reader;
  };
  explicit cold_keeper(parts of) : of_(of) {}

  struct described_removal {
    cold_removed change;
    std::vector<std::pair<std::string, std::vector<stream_seq>>> gone; // by run, for the observer
  };
  /// Describes the removal of the messages in joined ranges of one cold segment. Returns nothing at
  /// a miss.
  std::optional<described_removal> describe(const std::vector<sequence_range>& ranges,
                                            std::optional<std::string_view> subject);
  /// Describes how an uploaded object takes the place of its range, without the messages that have
  /// gone since it was built. Returns nothing at a miss. Errors: `malformed`.
  result<std::optional<cold_stored>> describe(const built_object& object, bool has_erasures);

  /// Applies a change, or returns false at a miss and changes nothing. One that the store has
  /// already changes nothing either. Errors: `malformed`; `io_failed` if it does not fit the store.
  result<bool> apply(const cold_stored& change);
  result<bool> apply(const cold_removed& change);
  result<bool> apply(const cold_order& change);

private:
  /// Takes steps of the work that has to be done before the boundary moves. False: a miss.
  bool settle_local_segments();
  result<bool> move_boundary(std::shared_ptr<segment> fresh);
  result<bool> replace(segment& old, std::shared_ptr<segment> fresh);
  void discard_files(segment& in);

  parts of_;
};

} // namespace troupe::storage
