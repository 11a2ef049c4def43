// Who has to wait because of a route: for its socket, or for consumers at the other server.
//
// The socket is a consumer like a client's: its backlog holds producers by the same `flow_gate`,
// but never closes the route. Consumers behind the route name the flow that is too fast for them;
// only those who publish to it wait, and everything else on the route goes on.
//
// Pure: bytes, signals and the time come in, calls on the port go out.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "actors/routing/message.hpp"
#include "actors/session/flow_gate.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::links {

class pacing_port {
public:
  virtual void hold(const routing::producer_ref& who) = 0;
  virtual void release(const routing::producer_ref& who) = 0;

protected:
  ~pacing_port() = default;
};

class link_pacing {
public:
  link_pacing(pacing_port& port, int64_t max_pending) : port_(port), gate_(max_pending) {}

  /// The hot path's question: nobody can have to wait.
  bool is_idle(int64_t pending) const { return slow_.empty() && pending <= gate_.quick_limit(); }
  /// `from` has just made the backlog `pending` by a message to this subject.
  void on_sent(const routing::producer_ref& from, std::string_view subject, int64_t pending,
               nanos now);
  void on_signal(const pace_signal& signal, nanos now);
  /// After writes, and when the deadline has come. `taken`: all bytes that the peer has taken so
  /// far.
  void on_progress(int64_t pending, int64_t taken, nanos now);
  nanos deadline() const;
  /// The socket took something.
  void on_written(nanos now) { moved_at_ = now; }
  void release_all();

private:
  using producers = std::vector<routing::producer_ref>;
  struct slow_flow {
    uint32_t consumers = 0;
    producers held;
    nanos until{}; // unless the peer renews its holds: it may stand still
  };

  void hold(producers& list, const routing::producer_ref& who);
  void release(producers& list, size_t count);

  pacing_port& port_;
  flow_gate gate_;
  producers held_; // by the socket
  nanos release_at_{};
  nanos moved_at_{}; // nobody waits for a peer that takes nothing: it may be dead
  std::map<uint32_t, slow_flow> slow_;
};

} // namespace troupe::links
