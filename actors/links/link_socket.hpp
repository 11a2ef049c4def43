// The socket of one connection to another server: stages, reads, writes, pacing and one timer.
// Routes, leaf nodes and gateways derive from it and hand its bytes to their cores.
//
// Belongs to an actor on the links' reactor, which keeps it after `on_end` until a later turn and
// until it is no longer `queued`.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/links/link_directory.hpp"
#include "actors/links/link_pacing.hpp"
#include "actors/links/socket_settings.hpp"
#include "actors/reactor/outbox.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/reactor/s2_transport.hpp"
#include "actors/reactor/transport.hpp"
#include "protocol/client/error_text.hpp"
#include "protocol/peer/compression.hpp"

namespace troupe::links {

using observe::link_traffic;

class link_socket : public server_link,
                    public io_handler,
                    public turn_hook,
                    public link_waiter,
                    private pacing_port {
public:
  /// Brings up the stages, then calls `on_open`. `keeper` is kept alive while the socket is
  /// watched.
  void open(caf::resumable* keeper);
  /// The step that `run_elsewhere` was given has run.
  void step_done();
  /// Reads on when `is_waiting` is over. Not from within `on_bytes`.
  void resume();
  /// What is sent from now on is compressed so. The first time, the input behind what `on_bytes` is
  /// about to have used is S2 too.
  void compress(compression_mode how);
  /// Ends the connection at the end of the turn, after one more write.
  void close(closed_reason reason);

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

  // server_link
  void send(std::string_view bytes) override;
  void send_interest(const peer_interest& interest, std::string_view line) final;
  bool send_message(const peer_message& line, std::string_view payload,
                    const routing::producer_ref& from) override;
  void pace(uint32_t flow, bool waits) final;
  void pause_for_link(reactor_index target) final;

  // io_handler, turn_hook, link_waiter
  void on_io(uint32_t events) final;
  void at_turn_end() final;
  void link_opened(reactor_index) final { resume(); }

protected:
  /// `socket`: connected. `host`: its other end. `directory` and `settings` outlive the link.
  link_socket(link_directory& directory, std::unique_ptr<transport> socket, std::string host,
              const socket_settings& settings);
  ~link_socket();

  /// The stages are up.
  virtual void on_open() = 0;
  /// A stage did not come up: for the log. `on_end` follows.
  virtual void on_stage_failure(const std::string& why) = 0;
  /// A step of a TLS handshake is due: runs it on another thread, then calls `step_done`.
  virtual void run_elsewhere(std::function<void()> step) = 0;
  /// Takes whole operations from the front; returns the bytes used.
  virtual size_t on_bytes(std::string_view in) = 0;
  /// How long the first unused operation is; 0: its line has no end yet.
  virtual size_t needed() const = 0;
  /// Nothing is to be read until `resume`.
  virtual bool is_waiting() const = 0;
  /// After each `on_bytes`, when `resume` may be called.
  virtual void after_input() {}
  virtual nanos deadline() const = 0;
  /// May come early.
  virtual void on_deadline(nanos now) = 0;
  /// The other server has taken nothing within the write deadline; again for each further one.
  virtual void on_slow_consumer() = 0;
  virtual void log_error(std::string_view text) = 0;
  /// The socket is closed, and the link has left the directory.
  virtual void on_end(closed_reason why) = 0;

  /// To be called first with each message, on outbound gateways too: counts it. False: it was a
  /// pace signal and is done with.
  bool note_message(const peer_op& message) {
    if (message.subject == pace_subject) [[unlikely]] {
      if (const auto signal = read_pace_signal(message); signal && role().is_troupe)
        pacing_.on_signal(*signal, home_.now());
      return false;
    }
    ++traffic_.in_msgs;
    traffic_.in_bytes += message.payload.size();
    return true;
  }
  void note_activity() { active_ = home_.now(); }
  /// After `deadline` has changed outside of the calls above.
  void arm();
  /// An exception ends this link and nothing else.
  void contained(const std::function<void()>& step);
  /// For jitter: a number below `bound`.
  static uint64_t random_below(uint64_t bound);

  link_directory& directory_;
  reactor& home_;

private:
  void hold(const routing::producer_ref& who) final { directory_.context().pace(who, true); }
  void release(const routing::producer_ref& who) final { directory_.context().pace(who, false); }

  void shake_hands();
  void fail_handshake(const std::string& why);
  void serve(uint32_t events);
  void read();
  void read_on();
  bool has_unread() const {
    return !over_ && !closing_ && !held_ && !opening_ && socket_->has_input();
  }
  size_t complete_large(std::string_view got);
  void take_rest();
  void take(buffer* block, std::string_view got);
  size_t hand_over(std::string_view got);
  void send_pace_signal(const pace_signal& signal);
  void flush();
  void finish(closed_reason why);
  void make_progress();
  void tell_traffic();
  void set_events();
  static void timer_fired(void* self, nanos now);
  void on_timer(nanos now);

  const socket_settings& settings_;
  const std::string host_;
  std::unique_ptr<transport> socket_;
  s2_stage* s2_ = nullptr; // the stage on top, once compression was agreed on
  s2_writer::effort effort_ = s2_writer::effort::none;
  outbox outbox_;
  link_pacing pacing_;
  std::string in_;    // the beginning of an operation that is not whole, or not read yet
  size_t wanted_ = 0; // how long it is; 0: its line has no end yet
  std::optional<closed_reason> closing_;
  timer timer_;
  uint32_t slot_ = UINT32_MAX;
  uint32_t events_ = 0;
  bool opening_ = true;
  bool held_ = false; // waits for its core, for a reactor, or for a step of its handshake
  bool blocked_ = false;
  bool over_ = false;
  nanos written_{}, open_by_{};
  uint64_t dropped_ = 0;
  link_traffic traffic_, told_;
  nanos opened_{}, active_{};
  nanos told_slow_{};
  size_t holds_ = 0; // that consumers here have on producers at the other server
  nanos renew_holds_at_{};
};

} // namespace troupe::links
