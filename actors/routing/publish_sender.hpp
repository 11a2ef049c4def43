// Carries a `hold_core` for each stream that a shard's publishers write to: takes the receipts,
// publishes the answers, and holds publishers back.
//
// Part of `shard_actor`, from the first publish group that it hears of.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/reactor/timer_wheel.hpp"
#include "actors/routing/hold_core.hpp"

namespace troupe::routing {

class shard_actor;

class publish_sender final : private subscriber {
public:
  struct admission {
    bool is_refused = false;     // and answered
    publish_stamp stamp{};       // none: the message goes on as it is
    std::string* name = nullptr; // the group's; has room for the stamp until its next message
  };

  explicit publish_sender(shard_actor& shard);
  ~publish_sender();
  publish_sender(const publish_sender&) = delete;
  publish_sender& operator=(const publish_sender&) = delete;

  /// Whether a sender of this process awaits a receipt, or did within its last tick. Thread: any.
  static bool is_any_waiting();

  // In the middle of a match.

  /// `groups`: all that match.
  admission admit(std::string_view group, const message& m, std::span<const queue_match> groups);
  /// Undoes the last `admit`.
  void retract(const publish_stamp& stamp);
  void refuse_late(std::string_view group, const message& m);
  /// Refuses the rest of an object from now on: its client repeats this chunk behind later ones.
  static void on_no_responders(shard_actor& shard, std::string_view subject);

  // Outside of matches.

  /// The interest in the group's probe subject has changed.
  void on_interest(std::string_view group);
  /// Right after the match of a receipt, so they keep their place among the leader's messages.
  void publish_answers();
  void at_turn_end();

private:
  struct stream final : hold_port {
    stream(publish_sender& owner, std::string_view name);
    void answer(std::string_view to, std::string_view payload, std::uint32_t header_bytes) override;
    void fail(const message& m, hold_failure why, bool is_shared) override;
    bool repeat(const message& m, const publish_stamp& stamp) override;
    void probe(const publish_stamp& stamp) override;
    /// Returns whether a pause of its publishers would not help.
    bool is_stalled() const;

    publish_sender& all;
    const std::string group, probe_to;
    const bool is_import; // the stream is of another account, which must not harm this one
    std::string stamped;
    hold_core core;
    std::vector<producer_ref> paused;
    std::size_t counted_bytes = 0;   // in the node's budget
    std::uint64_t checked_epoch = 0; // of the shard, when it last took no stamps
    nanos led_at{}, stamps_ended_at{}, used_at{};
    bool has_ended = false; // by an order: its interest has gone without a standby
    bool takes_stamps = false, has_no_ack = false;
  };
  struct waiting_answer {
    const stream* from;
    std::size_t offset; // in `answer_text_`
    std::uint32_t to_bytes, payload_bytes, header_bytes;
  };
  struct failures {
    std::uint64_t count = 0, unanswered = 0;
    std::string subject{};
    std::string_view reason{}; // a literal
  };

  bool deliver(subscription& sub, const message& m) override;
  void expired(subscription&) override {}
  client_id id() const override { return {}; }
  connection_kind kind() const override { return connection_kind::jetstream; }

  stream& stream_of(std::string_view group);
  void follow_interest(stream& one);
  void refuse(stream& to, const message& m, std::string_view reason, bool is_overload = false);
  failures& count_failure(const stream& to, const message& m, std::string_view reason);
  void count_bytes(stream& one);
  bool has_room(const stream& one) const;
  bool is_short_of_room(const stream& one) const;
  leader_interest interest_in(const stream& one) const;
  void advance(stream& one);
  void set_waiting(bool is_waiting);
  void on_timer();
  void report_failures();
  void report(const failures& all, std::string_view whose) const;
  nanos now() const;

  shard_actor& shard_;
  const std::uint64_t id_;
  subscription* receipts_ = nullptr;
  std::map<std::string, stream, std::less<>> streams_;
  stream* latest_ = nullptr;
  const stream* answering_ = nullptr; // must not store its own answers
  std::vector<stream*> due_;          // at the end of this turn
  std::uint64_t admitted_ = 0;
  std::size_t counted_bytes_ = 0;
  std::vector<waiting_answer> answers_;
  std::string answer_text_;
  std::deque<std::string> broken_objects_;
  failures failed_, failed_imports_;
  nanos report_at_{};
  bool is_waiting_ = false;
  timer timer_;
};

} // namespace troupe::routing
