// Makes a client wait for the rate limit of its user or its account: the protocol stops before a
// message that is not due, and the socket is not read.
//
// Thread: the connection's reactor. Only a connection with a limit has one.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "actors/session/ack_allowance.hpp"
#include "actors/session/rate_limit_core.hpp"

namespace troupe {

class hub_client;
struct op;

class rate_pacing {
public:
  using nanos = std::chrono::nanoseconds;

  /// After a login or a reload. `kept` stays if its limits do.
  static void choose(hub_client& client, std::unique_ptr<rate_pacing>& kept);

  rate_pacing(hub_client& client, rate_gate::bucket_pair buckets)
      : client_(client), gate_(std::move(buckets)) {}

  /// Whether the next message is due. If not, the protocol is offered it again later.
  bool admit(std::size_t bytes);
  /// The same for NATS, where acks and messages that permissions refuse do not count.
  bool admit(const op& pub);
  /// That message was refused for a reason that `admit` could not see.
  void on_refused() {
    if (std::exchange(is_charged_, false)) gate_.refund_last();
  }
  void on_delivered(std::string_view reply) { acks_.on_delivered(reply); }
  void on_departed() { gate_.on_departed(); }
  bool is_crowded(nanos now) const { return gate_.is_crowded(now); }
  void report_refusal() const;
  bool waits() const { return until_ != nanos::max(); }
  nanos deadline() const { return until_; }
  /// Whether it has waited since the last call.
  bool take_excuse() { return std::exchange(has_waited_, waits()); }
  bool has_ever_waited() const { return reports_at_ != nanos::min(); }
  void resume();
  /// Another connection takes its place: the rest of its input may take one more second's amount.
  void allow_last_words();
  /// The node stops: no message waits any more. Call it until it returns true.
  bool lift();
  /// The connection ends.
  void report_unread_input() const;

private:
  void report(nanos now);

  hub_client& client_;
  rate_gate gate_;
  ack_allowance acks_;
  nanos until_ = nanos::max(), reports_at_ = nanos::min();
  nanos resumed_at_ = nanos::min(); // the messages of that turn have waited behind the held one

  nanos credit_{0};          // a debt that it need not wait for
  std::uint64_t pauses_ = 0; // since the last report
  bool has_waited_ = false;
  bool is_lifted_ = false, was_behind_ = false; // it had input at the first `lift`
  nanos last_busy_{};                           // since then
  bool is_charged_ = false;                     // the last message of NATS
};

} // namespace troupe
