// Collects the changes of a leader's store as the effects of its next entry.
//
// One allocation for an entry that is not much larger than the one before. Owned by the stream's
// reactor. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/cold/cold_change.hpp"
#include "storage/message.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

class entry_recorder {
public:
  static constexpr size_t max_paged_removals = 2048;

  void on_append(const message_view& message);
  void on_skip(sequence_range skipped, int64_t time);
  void on_remove(stream_seq sequence, std::string_view subject, bool erase, bool is_paged);
  /// `next`: what the next message would have got before this call.
  void on_remove_before(stream_seq sequence, stream_seq next);
  void on_id(std::string_view id, stream_seq sequence, int64_t time);
  void on_cold(const cold_change& change);

  bool has_cold_removal() const { return has_cold_removal_; }
  /// Returns whether the cold part has changed since the last call.
  bool take_cold_change() { return std::exchange(has_cold_change_, false); }
  bool empty() const { return effects_.empty() && first_ == stream_seq{}; }
  size_t messages() const { return messages_; }
  /// A follower has the pages for all removals of an entry in memory at once, so they are bounded.
  bool is_full_of_paged_removals() const { return paged_removals_ >= max_paged_removals; }
  /// The messages that were erased since the last call.
  std::vector<stream_seq> take_erased() { return std::exchange(erased_, {}); }
  /// The effects since the last call.
  std::string take();

private:
  std::string effects_;
  /// A stream at its limit removes from the front after each message. One effect at the end of the
  /// entry has the same result.
  stream_seq first_{};
  size_t expected_bytes_ = 0, messages_ = 0, paged_removals_ = 0;
  size_t stored_bytes_ = 0; // of the effect that stores an object, which stays alone
  bool has_cold_removal_ = false, has_cold_change_ = false;
  std::vector<stream_seq> erased_;
};

} // namespace troupe::storage
