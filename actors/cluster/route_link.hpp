// The socket of one connection to another server: carries bytes between it and its `route_core`.
//
// Belongs to its owner and to the owner's reactor. The owner keeps it alive until `is_over`, and
// then until the end of the turn.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/cluster/link_pacing.hpp"
#include "actors/cluster/peer_link.hpp"
#include "actors/reactor/outbox.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/reactor/s2_transport.hpp"
#include "actors/reactor/transport.hpp"

namespace troupe::cluster {

class route_link;

/// What a link has carried; bytes are those of headers and payloads.
struct link_traffic {
  uint64_t in_msgs = 0, in_bytes = 0, out_msgs = 0, out_bytes = 0;
  bool operator==(const link_traffic&) const = default;
};

/// What a link tells of. Calls come from its reactor, never in the middle of an operation.
class link_owner {
public:
  /// A step of a TLS handshake is due: runs it on another thread, then calls `step_done`.
  virtual void run_elsewhere(route_link& link, std::function<void()> step) = 0;
  /// The two sides can speak: the link is to greet.
  virtual void on_open(route_link& link) = 0;
  /// After `pending`, `route_link::authorized` has to follow.
  virtual login_verdict authorize(route_link& link, const peer_connect& who) = 0;
  virtual void on_connect(route_link& link, const peer_connect& who) = 0;
  virtual void on_introduction(route_link& link, const peer_info& who) = 0;
  virtual void on_news(route_link& link, const peer_info& info) = 0;
  virtual void on_pong(route_link& link) = 0;
  virtual void on_interest(route_link& link, const peer_op& change) = 0;
  virtual void on_message(route_link& link, const peer_op& message) = 0;
  /// What it has carried since the last call, once in a turn at most for each direction.
  virtual void on_traffic(const link_traffic& more) = 0;
  /// The peer has taken nothing within the write deadline, told again for each further one.
  virtual void on_slow_consumer() = 0;
  /// `text` goes to the log too.
  virtual void on_error(route_link& link, std::string_view text) = 0;
  virtual void on_end(route_link& link, closed_reason why) = 0;
  /// Producers here wait for the route, or go on.
  virtual void hold(const routing::producer_ref& who) = 0;
  virtual void release(const routing::producer_ref& who) = 0;

protected:
  ~link_owner() = default;
};

class route_link final : public io_handler,
                         public turn_hook,
                         public link_waiter,
                         public peer_link,
                         public pacing_port {
public:
  /// `socket`: connected. `host`: its other end.
  route_link(link_owner& owner, reactor& home, link_id id, std::unique_ptr<transport> socket,
             std::string host, const route_settings& settings);
  ~route_link();

  /// Brings up what stands between the two sides. `keeper` is kept alive while the socket is
  /// watched.
  void open(caf::resumable* keeper);
  void step_done();
  void authorized(bool accepted);
  void greet(const peer_info& self);
  void greet(const peer_connect& login, const peer_info& self);
  void admit(const route_slot& slot, const peer_info& self) { core_.admit(slot, self); }
  /// Goes on reading after an admission.
  void resume();

  /// A consumer here wants less of what `producer_of` named, or takes it again.
  void pace(client_id producer, bool waits);
  void on_pace_signal(const pace_signal& signal);

  const std::string& host() const { return host_; }
  /// nullptr without TLS.
  const tls_session* tls() const { return socket_->tls(); }
  bool is_over() const { return over_; }
  uint64_t dropped() const { return dropped_; }
  const link_traffic& traffic() const { return traffic_; }
  nanos opened() const { return opened_; }
  /// When a message or a change of interest last passed.
  nanos last_activity() const { return active_; }
  size_t pending() const { return outbox_.pending(); }
  int fd() const { return socket_->fd(); }

  // io_handler, turn_hook, link_waiter
  void on_io(uint32_t events) override;
  void at_turn_end() override;
  void link_opened(reactor_index target) override;

  // pacing_port
  void hold(const routing::producer_ref& who) override { owner_.hold(who); }
  void release(const routing::producer_ref& who) override { owner_.release(who); }

  // peer_link
  bool send_message(const peer_message& line, std::string_view payload,
                    const routing::producer_ref& from) override;
  void pause_for(reactor_index target) override;

  // route_port
  void send(std::string_view bytes) override;
  void close(closed_reason reason) override;
  void compress(compression_mode how) override;
  login_verdict authorize(const peer_connect& who) override { return owner_.authorize(*this, who); }
  void connected(const peer_connect& who) override { owner_.on_connect(*this, who); }
  void introduce(const peer_info& who) override { introduced_ = who; }
  void news(const peer_info& info) override { owner_.on_news(*this, info); }
  void answered() override { owner_.on_pong(*this); }
  void change_interest(const peer_op& change) override {
    active_ = home_.now();
    owner_.on_interest(*this, change);
  }
  void deliver(const peer_op& message) override {
    ++traffic_.in_msgs;
    traffic_.in_bytes += message.payload.size();
    owner_.on_message(*this, message);
  }
  void log_error(std::string_view text) override;
  uint64_t random(uint64_t bound) override;

private:
  void shake_hands();
  void fail_handshake(const std::string& why);
  void read();
  void read_on();
  bool has_unread() const { return !over_ && !closing_ && !held_ && socket_->has_input(); }
  size_t complete_large(std::string_view got);
  void take_rest();
  void take(buffer* block, std::string_view got);
  size_t hand_over(std::string_view got);
  void flush();
  void finish(closed_reason why);
  void make_progress();
  void tell_traffic();
  void set_events();
  void arm();
  static void timer_fired(void* self, nanos now);
  static void on_timer(route_link& link, nanos now);
  template <class Step>
  void contained(Step&& step);
  void serve(uint32_t events);

  link_owner& owner_;
  reactor& home_;
  const route_settings& settings_;
  const std::string host_;
  std::unique_ptr<transport> socket_;
  s2_stage* s2_ = nullptr; // the stage on top, once compression was agreed on
  outbox outbox_;
  link_pacing pacing_;
  std::string in_;    // the beginning of an operation that is not whole, or not read yet
  size_t wanted_ = 0; // how long it is; 0: its line has no end yet
  std::optional<peer_info> introduced_;
  std::optional<closed_reason> closing_;
  timer timer_;
  uint32_t slot_ = UINT32_MAX;
  uint32_t events_ = 0;
  bool opening_ = true;
  bool held_ = false; // waits for its admission, for a reactor, or for a step of its handshake
  bool blocked_ = false;
  bool over_ = false;
  nanos written_{}, open_by_{};
  uint64_t dropped_ = 0;
  link_traffic traffic_, told_;
  nanos opened_{}, active_{};
  nanos told_slow_{};
  size_t holds_ = 0; // that consumers here have on producers at the peer
  nanos renew_holds_at_{};
};

} // namespace troupe::cluster
