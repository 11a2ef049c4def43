// The messages of one sender for one stream, from their publish to their receipt: numbers them,
// probes for the leader, repeats those that it lacks, and gives up.
//
// Each message ends once, by a receipt or a failure, in the order of the numbers.
// Invariants: the held messages have the consecutive numbers from `floor_` to `next() - 1`, and
// `previous_` is below `next()`. No receipt can break them.
// Pure; times are those of the steady clock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/routing/message.hpp"
#include "protocol/peer/publish_group.hpp"
#include "protocol/peer/publish_receipt.hpp"

namespace troupe::routing {

enum class hold_failure : std::uint8_t { no_leader, outcome_lost, unreachable };
/// In the stream's probe subject. A member at a silent server counts as a standby.
enum class leader_interest : std::uint8_t { none, standby, member };

/// The effects. No call may change the core.
class hold_port {
public:
  virtual void answer(std::string_view to, std::string_view payload,
                      std::uint32_t header_bytes) = 0;
  /// It may have been stored.
  virtual void fail(const message& m, hold_failure why, bool is_shared) = 0;
  /// To the group alone. False: that does not want the subject any more.
  virtual bool repeat(const message& m, const publish_stamp& stamp) = 0;
  virtual void probe(const publish_stamp& stamp) = 0;

protected:
  ~hold_port() = default;
};

class hold_core {
public:
  using nanos = std::chrono::nanoseconds;
  /// Longer than a failover after silence, shorter than the 5 s that clients wait.
  static constexpr std::chrono::seconds wait_for_leader{4};
  /// A leader subscribes and says nothing, as behind a slow route; it has the message.
  static constexpr std::chrono::seconds wait_for_route{15}, wait_for_commit{60};
  static constexpr std::chrono::milliseconds probe_interval{100};

  /// `first`: above all earlier numbers of this sender for the stream.
  hold_core(hold_port& port, std::uint64_t sender, std::uint64_t first)
      : port_(port), sender_(sender), floor_(first), previous_(first - 1) {}

  /// `is_shared`: another stream gets it too, and may confirm it.
  publish_stamp add(const message& m, bool is_shared, nanos now);
  /// Undoes `add`: the message has gone nowhere.
  void retract(const publish_stamp& stamp);
  /// Only answers; `advance` has to follow if it has a status.
  void on_receipt(const publish_receipt& receipt, nanos now);
  /// The members of the group have changed.
  void on_interest() { probe_at_ = {}; }
  void advance(leader_interest interest, nanos now);
  /// Before the end of an empty one: lets the leader forget the outcomes, if they are many.
  void close();

  std::size_t count() const { return held_.size(); }
  std::size_t bytes() const { return bytes_; }
  nanos heard_at() const { return heard_at_; }
  /// Returns whether the stream has confirmed nothing for longer than an election takes, although
  /// messages have waited. Giving them up does not end that.
  bool is_stalled(nanos longest = wait_for_leader) const { return unconfirmed_for_ >= longest; }

private:
  struct held {
    /// Neighbours share a block, which keeps its capacity. The last of them owns it.
    std::vector<char> block;
    std::string_view text; // subject, reply, stream subject, payload
    std::uint32_t subject_bytes = 0, reply_bytes = 0, stream_subject_bytes = 0;
    std::int32_t header_bytes = -1;
    bool is_shared = false, is_skipped = false;
    producer_ref producer;
    nanos sent_at{};

    std::string_view subject() const { return {text.data(), subject_bytes}; }
    std::string_view reply() const { return {text.data() + subject_bytes, reply_bytes}; }
    message view() const;
  };

  std::uint64_t next() const { return floor_ + held_.size(); }
  void answer_through(const publish_receipt& receipt);
  void on_status(const leader_status& status, nanos now);
  void repeat_for(const leader_status& status);
  void pop();
  void fail_front(hold_failure why);

  hold_port& port_;
  std::uint64_t sender_;
  std::deque<held> held_;
  std::uint64_t floor_;                  // the number of the first one
  std::uint64_t previous_;               // of the next one
  std::size_t bytes_ = 0, outcomes_ = 0; // the latter since the last stamp
  nanos heard_at_{};                     // of a leader that has the first one
  nanos probe_at_{};
  nanos unconfirmed_for_{}, counted_at_{};
  /// A probe's serial is `next()` plus `repeats_`.
  /// So an answer tells which messages were sent before its probe, and whether a repeat has
  /// followed.
  std::uint64_t repeats_ = 0, first_valid_probe_ = 0;
  std::optional<leader_status> lacking_; // to be repeated for
  leader_status last_lacking_;
  unsigned vain_repeats_ = 0;
  bool has_moved_ = false;
  std::string ack_;
};

} // namespace troupe::routing
