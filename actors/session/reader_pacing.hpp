// The publishers that one reader holds, in line, and the notices that they get from it.
//
// `flow_gate` says when a publisher has to wait. The first brief pause, and any under the policy
// `pace`, is a `hold`. Beyond that it is a `lag`, and the publisher decides how long it waits
// (`publisher_pacing.hpp`). Under `evict` every publisher is hurried. So are all once hurried ones
// have to wait: a backlog that patient publishers keep full must not slow others down for ever.
//
// Pure: messages, backlog and time come in, notices go to the port.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "actors/routing/message.hpp"
#include "actors/session/flow_gate.hpp"
#include "config/security_options.hpp"

namespace troupe {

class pace_port {
public:
  /// Must not call back into the `reader_pacing`.
  virtual void pace(const routing::producer_ref& who, const pace_notice& notice) = 0;

protected:
  ~pace_port() = default;
};

/// The facts that a reader's owner has anyway, and passes to each call.
struct reader_terms {
  pace_port& port;
  uint32_t id = 0;
  config::slow_consumer_policy policy = config::slow_consumer_policy::adaptive;
  uint32_t link = 0; // instead of `id`, for a link: no publisher may outrun that

  pace_notice order(bool is_firm) const {
    return {.what = is_firm ? pace_order::hold : pace_order::lag, .reader = id, .link = link};
  }
};

class reader_pacing {
public:
  struct held_producer {
    routing::producer_ref who;
    uint32_t messages = 0, bytes = 0; // that found no room since the last `settle`
    bool is_hurried = false;          // by its last message, or by this reader's call
    bool sends_hurried = false;       // by its last message
    bool is_consumer = false;         // of JetStream
  };

  /// A peer can invent publishers, and the line is searched. Further ones of other servers are not
  /// held; the gate bounds what they add.
  static constexpr size_t longest_remote_line = 4096;

  explicit reader_pacing(int64_t max_pending) : gate_(max_pending) {}

  const flow_gate& gate() const { return gate_; }
  std::span<const held_producer> held() const { return held_; }
  /// Whether `settle` has anything to do.
  bool is_active() const { return !held_.empty() || gate_.lagging(); }

  /// A message of `bytes` has made the backlog `pending`, which the gate `holds`.
  void count(const reader_terms& terms, const routing::message& m, int64_t bytes, int64_t pending);
  /// True: its publisher has just been put in line. Call `settle` by the end of the turn.
  bool hold(const reader_terms& terms, const routing::message& m, int64_t bytes, nanos now);

  /// When `look` is due; never while nobody is in line.
  nanos deadline() const { return held_.empty() ? nanos::max() : look_at_; }
  /// `taken`: all bytes that the reader has taken so far. `is_held`: it waits as a publisher.
  void look(int64_t taken, bool is_held, nanos now);
  /// After a write or a look: releases publishers as there is room, and tells the others.
  void settle(const reader_terms& terms, int64_t pending);
  void release_all(const reader_terms& terms) { release(terms, held_.size()); }

private:
  void choose_order(const reader_terms& terms);
  void release(const reader_terms& terms, size_t count);

  [[no_unique_address]] flow_gate gate_; // each client has one: the flag fits into its padding
  bool is_firm_ = true;                  // those in line got a `hold`, not a `lag`
  std::vector<held_producer> held_;
  nanos look_at_{};
};

} // namespace troupe
