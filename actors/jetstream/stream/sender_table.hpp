// A stream's side of stamped publishes (`publish_group.hpp`): the last number of each sender, and
// the outcomes that the sender may still lack.
//
//   accepted -> taken: checked and staged -> released: committed, and in a receipt
//
// Invariant for each sender: released <= sealed <= taken <= accepted.
//
// The table has a clock of its own that stands still between two leaders, so its spans are lower
// bounds on any node. Pure; `now` is of the steady clock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/peer/publish_group.hpp"
#include "protocol/peer/publish_receipt.hpp"

namespace troupe::jetstream {

/// The changes of one sender in one entry of the log. The sender 0 has only the times.
struct sender_record {
  std::uint64_t sender = 0, floor = 0, taken = 0;
  std::chrono::nanoseconds at{}, complete_since{}; // on the table's clock
  std::vector<publish_outcome> outcomes{};
};
void fields(auto& io, sender_record& x) {
  io(x.sender, x.floor, x.taken, x.at, x.complete_since, x.outcomes);
}

class sender_table {
public:
  using nanos = std::chrono::nanoseconds;
  static constexpr std::size_t kept_senders = 64, most_senders = 4096;
  static constexpr std::chrono::minutes idle_after{2};

  /// `is_complete`: the stream has never taken a stamped message.
  sender_table(bool is_complete, nanos now)
      : origin_(is_complete ? now - std::chrono::hours(1) : now) {}
  sender_table(const sender_table&) = delete;
  sender_table& operator=(const sender_table&) = delete;

  /// True if it is its sender's next message. `finish` has to follow, in the order of these calls.
  bool accept(const publish_stamp& stamp, nanos now);
  void add_stored(const publish_stamp& stamp, std::uint64_t seq);
  void add_answer(const publish_stamp& stamp, std::string_view headers, std::string_view body,
                  bool confirms);
  void finish(const publish_stamp& stamp);
  /// Forgets the messages that are accepted and not finished.
  void drop_unfinished();

  /// The senders with a `finish` since the last call, and those that have made room for others.
  std::vector<std::uint64_t> take_changed() { return std::exchange(changed_, {}); }
  std::vector<std::uint64_t> take_evicted() { return std::exchange(evicted_, {}); }
  std::vector<std::uint64_t> senders() const;
  bool knows(std::uint64_t sender) const { return senders_.contains(sender); }
  /// Ends the sender's changes of this turn. Returns the argument for `release`.
  std::uint64_t seal(std::uint64_t sender);
  /// `refusal`: not empty if the write has failed.
  std::vector<publish_receipt> release(std::uint64_t sender, std::uint64_t through,
                                       std::string_view refusal);
  /// Seals and releases the sender's finished messages. Returns receipts from the sender's floor
  /// on, which replace lost ones: a relay answers no probes.
  std::vector<publish_receipt> release_all(std::uint64_t sender);
  /// All that is released from the probe's floor on; the last one has the status.
  std::vector<publish_receipt> answer_probe(const publish_stamp& probe, std::uint64_t leadership,
                                            nanos now);
  /// All that it has taken is released.
  bool is_settled() const;

  /// With the outcomes behind `after`.
  sender_record record(std::uint64_t sender, std::uint64_t after, nanos now) const;
  /// Those of one sender in the order of `taken`.
  void load(sender_record record, nanos now);

private:
  struct sender_state {
    std::uint64_t floor = 0, accepted = 0, taken = 0, sealed = 0, released = 0;
    nanos used_at{};
    std::vector<publish_outcome> outcomes;

    void raise_floor(std::uint64_t to);
    std::vector<publish_outcome> slice(std::uint64_t from, std::uint64_t through) const;
    std::vector<publish_receipt> receipts(std::uint64_t from) const;
  };

  sender_state* find(std::uint64_t sender);
  bool make_room(nanos now);

  std::map<std::uint64_t, sender_state> senders_;
  std::pair<std::uint64_t, sender_state*> latest_{};
  std::vector<std::uint64_t> changed_, evicted_;
  nanos origin_, complete_since_{};
};

} // namespace troupe::jetstream
