// Decides which parts of the node's log go, and when. Parts go in the order of their numbers.
//
// Pure; the time is an argument.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

namespace troupe::storage {

struct part_usage {
  uint64_t number = 0, bytes = 0;
  uint64_t needed = 0; // the bytes that have to be written again before it goes
};

class log_retirement {
public:
  using time = std::chrono::nanoseconds;
  /// The delays let one round of copying serve many erasures and drops.
  static constexpr std::chrono::seconds forget_delay{30}, drop_delay{600}, idle_delay{300};

  log_retirement(uint64_t part_bytes, uint64_t parts_kept)
      : part_bytes_(part_bytes), kept_bytes_(part_bytes * (parts_kept - 1)) {}

  /// This part and those before it hold an erased message, or a group that has left.
  void on_forget(uint64_t part) { forget_.part = part; }
  void on_drop(uint64_t part) { drop_.part = part; }
  void on_tick(time now);
  /// This part and those before it are to go without delay.
  void demand(uint64_t part);
  uint64_t demanded() const { return demanded_; }

  /// Most of the parts' bytes are superfluous, and enough to be worth a round.
  bool is_wasteful(std::span<const part_usage> parts) const;
  /// The oldest part to keep after the next step, which copies one part or about `most_copied`.
  /// `parts` ends with the one that is written to, which stays. `is_short`: the volume has no room
  /// for entries that only a follower might want.
  uint64_t oldest_to_keep(std::span<const part_usage> parts, uint64_t most_copied,
                          bool is_short) const;

private:
  struct wish {
    uint64_t part = 0;
    std::optional<time> since;
  };

  uint64_t part_bytes_, kept_bytes_;
  wish forget_, drop_;
  uint64_t demanded_ = 0;
};

} // namespace troupe::storage
