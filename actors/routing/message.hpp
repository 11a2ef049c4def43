// A message on its way through this reactor, and who may receive or send it.
//
// Views only: subject, reply and payload live in the read block (or the batch) behind `owner`.
// Nothing here outlives the call it is passed to; a receiver that needs the payload longer copies
// it or takes a reference of `owner`.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "actors/reactor/buffer.hpp"
#include "actors/routing/subscription.hpp"
#include "protocol/headers.hpp"
#include "protocol/ids.hpp"
#include "protocol/line_word.hpp"
#include "protocol/pacing.hpp"

namespace troupe::routing {

class message_trace;
class untaken_watch;

/// In the ids of producers at other servers: no client has such a number.
inline constexpr uint64_t remote_producer = uint64_t{1} << 63;

/// Where a message came from, so that the producer can be held back.
struct producer_ref {
  reactor_index reactor = 0;
  client_id id{};
  bool is_remote() const { return (value(id) & remote_producer) != 0; }
  friend bool operator==(const producer_ref&, const producer_ref&) = default;
};

struct message {
  std::string_view subject;
  std::string_view reply;
  /// Header block and body.
  std::string_view payload;
  /// Length of the header block at the front of `payload`, -1 for none.
  int32_t header_bytes = -1;
  /// The block that `payload` lives in; nullptr when it must be copied.
  buffer* owner = nullptr;
  producer_ref producer;
  /// The producer wants to hear when nobody took it (`exchange::untaken`).
  bool wants_untaken = false;
  /// It came into this account by a service import; stream imports do not hand it on.
  bool by_service = false;
  /// An answer that has to go back over a gateway: only the links get it.
  bool is_diverted = false;
  /// It comes from another account, by a stream import.
  bool by_import = false;
  /// How long its publisher waits for slow readers.
  haste hurry = haste::none;
  /// As `wants_untaken`, where more than one party has to say so. Kept as `trace` is.
  untaken_watch* watch = nullptr;
  /// The publishing session when it lives on this reactor; for echo suppression.
  subscriber* origin = nullptr;
  /// Of a message that is traced. Kept by the publisher or by the batch that brought it.
  message_trace* trace = nullptr;
  /// Of one that came by a stream import: the filter that matched it where it was published.
  const std::string* traced_filter = nullptr;
  /// A consumer's delivery is routed by its inbox and shows the subject that it has in the stream.
  std::string_view stream_subject{};

  /// The subject that the receiver sees.
  std::string_view shown_subject() const { return stream_subject.empty() ? subject : stream_subject; }

  std::string_view headers() const {
    return {payload.data(), header_bytes > 0 ? std::min(payload.size(), static_cast<size_t>(header_bytes)) : 0};
  }
};

/// Finds the part of `m` that would break a protocol line. Consumers and service imports relay a
/// client's header block unchecked, since its length frames it.
inline line_flaw flaw_of(const message& m) {
  if (!is_line_word(m.subject)) return {"subject", m.subject};
  if (!is_line_word(m.stream_subject)) return {"subject", m.stream_subject};
  if (!is_line_word(m.reply)) return {"reply", m.reply};
  if (m.header_bytes <= 0) return {};
  const bool is_relayed = m.by_service || !m.stream_subject.empty();
  if (static_cast<size_t>(m.header_bytes) > m.payload.size()
      || !(is_relayed || is_header_block(m.headers())))
    return {"headers", m.subject};
  return {};
}

/// Whoever holds subscriptions: a client connection, later routes, streams, internal services.
struct subscriber {
  /// Takes one message for `sub`; false if it may not or cannot (no echo, closing). Must not
  /// change the shard: it is called in the middle of a match.
  virtual bool deliver(subscription& sub, const message& m) = 0;
  /// `sub` got its last message (auto-unsubscribe). The owner removes it now.
  virtual void expired(subscription& sub) = 0;
  /// Notes in `m.trace` what became of the message at `sub`; an empty reason: it was delivered.
  virtual void trace_egress(const subscription&, const message&, std::string_view) {}
  /// After a watched message was offered to it: whether it would be idle if the publisher waited.
  virtual bool keeps_up(const message&) const { return true; }
  /// Its number in monitoring.
  virtual client_id id() const = 0;
  virtual connection_kind kind() const { return connection_kind::client; }

protected:
  ~subscriber() = default;
};

/// Sees each message that is published on its shard, before the match.
struct publish_guard {
  /// True: it keeps a copy, and the message goes no further now. Must not change the shard.
  virtual bool takes(const message& m) = 0;

protected:
  ~publish_guard() = default;
};

/// How much a service of another account may know of who asks.
struct requester_view {
  bool detailed = false;     // all that the node knows
  bool server = false;       // at least the server's name
  std::string_view service;  // the account through which the request came, if there is one
};

struct requester_text {
  std::string json;  // an object; empty: nothing is said
  std::chrono::nanoseconds rtt{};
};

/// A session that publishes: what holds it back, and who it is.
class producer {
public:
  /// For `Nats-Request-Info` and the latency of services.
  virtual requester_text describe_requester(const requester_view& how) const = 0;
  /// Stop reading from this producer's socket until the link to `target` has drained.
  virtual void pause_for_link(reactor_index target) = 0;

protected:
  ~producer() = default;
};

} // namespace troupe::routing
