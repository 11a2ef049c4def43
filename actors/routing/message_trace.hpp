// Tracing of a message: which messages ask for it, and what is told about one.
//
// A publisher asks with the header `Nats-Trace-Dest`, or with a sampled `traceparent` where its
// account has a destination for such traces. Everybody who handles the message notes what happened
// to it; the last reactor that is done with it publishes the event. Names, order and texts are those
// of the Go server (msgtrace.go).
//
// Thread: requests are values; a message_trace is shared by the reactors that the message goes to,
// and its notes are behind a lock, since traced messages are few.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::routing {

class account;

inline constexpr std::string_view trace_destination_header = "Nats-Trace-Dest";
inline constexpr std::string_view trace_hop_header = "Nats-Trace-Hop";
inline constexpr std::string_view tracing_is_off = "trace disabled";  // as a destination

namespace trace_text {
inline constexpr std::string_view no_echo = "Not delivered because of no echo";
inline constexpr std::string_view denied = "Not delivered because subscription denies this subject";
inline constexpr std::string_view closed = "Not delivered because client is closed";
inline constexpr std::string_view expired = "Not delivered because auto-unsubscribe exceeded";
inline constexpr std::string_view slow =
  "Not delivered because fast producer not stalled and consumer is slow";
inline constexpr std::string_view only_unsupported =
  "Not delivered because remote does not support message tracing";
inline constexpr std::string_view unsupported =
  "Message delivered but remote does not support message tracing so no trace event generated from there";
} // namespace trace_text

/// Cheap: whether a header block may ask for a trace, so that reading it in full is worth it.
bool may_ask_for_trace(std::string_view header_block);

/// What a header block asks for.
struct trace_request {
  bool wanted = false;
  bool external = false;     // by traceparent: the account says where it goes
  bool only = false;         // nothing is to be delivered
  std::string destination;   // not external
  std::string origin;        // an account that only servers name: switches tracing off
  std::string accept_encoding;
  std::vector<std::pair<std::string, std::vector<std::string>>> headers;  // in order
};
trace_request read_trace_request(std::string_view header_block);

/// Whether only servers may publish there, so that no event goes there.
bool is_reserved_destination(std::string_view subject, bool of_system_account);

/// A client that a traced message goes to.
struct trace_target {
  uint64_t id = 0;
  std::string_view name;
  std::string_view account;
  std::string_view filter, queue;
};

/// Another server that a traced message goes to, or comes from.
struct trace_peer {
  uint64_t id = 0;  // of the route
  std::string_view name;
  int kind = 1;  // as events number it
};

class message_trace : public std::enable_shared_from_this<message_trace> {
public:
  struct origin {
    int kind = 0;  // of the connection, as events number it: a client
    uint64_t id = 0;
    std::string name;
    std::string account;
    std::shared_ptr<routing::account> in;
    std::string subject;
    std::string hop;  // its number on the way here; of a route
    size_t message_bytes = 0;
  };

  static constexpr size_t notes_max = 16 * 1024;  // what comes later is left out

  message_trace(origin from, trace_request asked);

  bool only() const { return asked_.only; }
  /// Where the event goes, in the account of the publisher.
  const std::string& destination() const { return asked_.destination; }
  const std::shared_ptr<account>& account_of_origin() const { return from_.in; }
  const trace_request& asked() const { return asked_; }

  // -- what happened to it; any thread -------------------------------------------------------------

  void refused(std::string_view why);
  void mapped(std::string_view to);
  void stream_exported(std::string_view account, std::string_view to);
  void service_imported(std::string_view account, std::string_view from, std::string_view to);
  void delivered(const trace_target& to, std::string_view error = {});
  void reached_stream(std::string_view stream, std::string_view subject, bool is_skipped, std::string_view error);
  /// It is on its way to another server, which tells more.
  void note_peer() { has_peers_ = true; }
  bool has_peers() const { return has_peers_; }
  /// The number of the message's next way to another server, "2", or "1.2" behind hop "1".
  std::string next_hop();
  void forwarded(const trace_peer& to, std::string_view hop, std::string_view error = {});

  // -- who still handles it ------------------------------------------------------------------------

  void join() { parties_.fetch_add(1); }
  /// True for the last one: it publishes the event.
  bool leave() { return parties_.fetch_sub(1) == 1; }

  /// The whole event. `server` is the JSON object that describes this server.
  std::string event(std::string_view server) const;

private:
  void keep(std::string note);

  origin from_;
  trace_request asked_;
  int64_t came_at_ns_;
  mutable std::mutex mutex_;
  std::string error_;
  int64_t hops_ = 0;
  std::vector<std::string> notes_;  // JSON objects
  std::atomic<int> parties_{1};
  std::atomic<bool> has_peers_{false};
};

} // namespace troupe::routing
