// The connection of a link's actor, whatever its kind: brings up the stages, reads for the
// protocol, writes the protocol's lines and the proxies' outputs, and has the one timer.
//
// Reading stops while the protocol waits, until the directories have queued this server's whole
// interest, and while they are congested. A PONG leaves only behind a fence through all of them, so
// it confirms what a PONG of one thread would.
//
// A member of the actor, on its reactor.
#pragma once

#include <caf/scheduled_actor.hpp>

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/links/backlog_watch.hpp"
#include "actors/links/link_feed.hpp"
#include "actors/links/link_protocol.hpp"
#include "actors/reactor/connection_io.hpp"
#include "actors/reactor/s2_transport.hpp"
#include "protocol/peer/compression.hpp"

namespace troupe::links {

struct connection_parts {
  link_environment_ptr env;
  link_gauges_ptr gauges;
  link_id id{};
  supervisor_handle supervisor;
  open_socket socket;
};

s2_writer::effort effort_of(compression_mode mode);

/// A name or an address that a peer chose, bounded and on one line.
std::string logged_name(std::string_view name);
/// For the log. `remote`, the peer's name, and `host`, the address that was dialed, may be empty.
std::string closing_text(closed_reason why, std::string_view remote, std::string_view host);

class link_connection final : public output_port, private io_handler, private turn_hook {
public:
  link_connection(caf::scheduled_actor& actor, reactor& home, connection_parts parts);
  /// Before any other call. `protocol` is another member of the actor.
  void speak(link_protocol& protocol) { protocol_ = &protocol; }

  // -- for the protocol ---------------------------------------------------------------------------

  /// Brings up the stages, then calls `on_open`.
  void open(const socket_settings& settings);
  /// Tries the handshake of the stages again, though the socket has no news.
  void continue_handshake();
  /// `reason` counts for a stage other than TLS.
  void fail_handshake(const std::string& why, closed_reason reason = closed_reason::read_error);
  /// After a reload.
  void configure(const socket_settings& settings);
  void limit_subscriptions(int64_t most);
  /// The link takes part in routing.
  void attach(const link_role& role, const filter_maker& filter);
  /// Reading waits until the directories have the new filter.
  void restrict(const filter_maker& filter);
  link_feed& feed() { return feed_; }
  /// The topmost stage, which `on_open` may replace.
  std::unique_ptr<transport>& stages() { return io_.stages(); }

  /// Within `on_bytes`. `is_in_block`: the texts of the operation are those that were read.
  void take_message(const peer_op& message, bool is_in_block = true) {
    buffer* const block = is_in_block ? io_.reading_from() : nullptr;
    if (message.subject == pace_subject) [[unlikely]]
      return is_signal_of_account(message) ? feed_.take(*env_, message, block)
                                           : feed_.take_everywhere(message, block);
    ++traffic_.in_msgs;
    traffic_.in_bytes += message.payload.size();
    feed_.take(*env_, message, block);
  }
  void take_interest(const peer_op& change, bool is_in_block = true) {
    active_ = home_.now();
    feed_.take(*env_, change, is_in_block ? io_.reading_from() : nullptr);
  }
  /// The PONG for `output_facts::probe` keeps its place among the messages.
  void take_probe_answer(int32_t number) {
    peer_op answer;
    answer.kind = peer_op_kind::pong;
    answer.weight = number;
    feed_.take(*env_, answer, io_.reading_from());
  }
  /// For events that the other server can cause at will. Reading waits for a supervisor that lags.
  template <class Supervisor, class Event>
  void report(const Supervisor& to, Event event) {
    caf::anon_send(to, std::move(event));
    if (++unconfirmed_events_ == most_unconfirmed_events)
      caf::anon_send(supervisor_, link_waits{self()});
  }
  void answer_ping();
  void send(std::string_view bytes);
  /// The bytes sent from now on are compressed so. The first time, the input behind what `on_bytes`
  /// is about to have used is S2 too.
  void compress(compression_mode how);
  /// Writes now. True: nothing waits any more.
  bool flush_now();
  /// Ends the connection at the end of the turn, after one more write.
  void close(closed_reason reason);

  /// As the log lines of a link begin. `kind`: "rid".
  std::string label(std::string_view kind) const;

  link_id id() const { return id_; }
  const peer_address& address() const { return address_; }
  /// nullptr without TLS.
  const tls_session* tls() const { return io_.socket().tls(); }
  nanos opened() const { return opened_; }
  reactor& home() const { return home_; }
  link_workers& workers() const { return env_->workers(); }
  caf::actor self() const { return caf::actor_cast<caf::actor>(&actor_); }
  /// For jitter: a number below `bound`.
  uint64_t random_below(uint64_t bound) const { return workers().random_below(bound); }

  // -- for the actor ------------------------------------------------------------------------------

  /// Runs one event of the link, unless it has ended. An exception ends this link and nothing else.
  template <class Step>
  void handle(Step&& step) {
    if (is_over_) return;
    const busy_scope busy(load_);
    try {
      step();
      if (!is_over_) settle();
    } catch (const std::exception& e) {
      fail(e.what());
    }
  }
  void take_output(const output_facts& facts, outbox& bytes) override;
  /// The step of the handshake that ran on another thread is done.
  void step_done();
  void on_supervisor_ready() { unconfirmed_events_ = 0; }
  void drain(const close_link& order);
  link_status_ptr status() const;
  void describe_load(observe::actor_facts& facts) const;
  /// Closes the socket at once, tells the supervisor, and ends the actor.
  void finish(closed_reason why);
  /// At the actor's exit.
  void release();

private:
  struct reader;
  static constexpr uint32_t most_unconfirmed_events = 64;

  void on_io(uint32_t events) override;
  void at_turn_end() override;

  void shake_hands();
  void fail(const char* what);
  void serve(uint32_t events);
  bool reads() const;
  bool has_unread() const { return !is_opening_ && reads() && io_.socket().has_input(); }
  void read();
  void read_on();
  size_t take_bytes(std::string_view in);
  void queue(const output_facts& facts, outbox& bytes);
  bool is_traced() const;
  void trace(std::string_view direction, std::string_view operations) const;
  size_t take_traced(std::string_view in);
  void look_for_life();
  void send_pongs();
  void flush();
  void count_input(const observe::link_traffic& before);
  void close_as_slow();
  proxy_limits limits() const;
  void settle();
  void on_timer(nanos now);

  caf::scheduled_actor& actor_;
  busy_actor& load_ = dynamic_cast<busy_actor&>(actor_);
  std::string account_; // empty if it carries several
  reactor& home_;
  link_protocol* protocol_ = nullptr;
  link_environment_ptr env_;
  const link_gauges_ptr gauges_;
  const link_id id_;
  supervisor_handle supervisor_;
  const peer_address address_;
  socket_settings settings_;
  connection_io io_;
  link_feed feed_;
  timer timer_;
  backlog_watch backlog_;
  std::string* answers_ = nullptr;    // sent while traced input is read
  s2_stage* s2_ = nullptr;            // the stage on top, once compression was agreed on
  std::unique_ptr<close_link> drain_; // until the last outputs are in
  std::optional<closed_reason> closing_;
  int64_t max_subscriptions_ = -1;
  observe::link_traffic traffic_;
  uint64_t dropped_ = 0;
  uint32_t unconfirmed_events_ = 0;
  uint64_t pings_ = 0, fenced_pings_ = 0; // not answered yet; of those, before the open fence
  nanos opened_{}, active_{}, written_{}, told_slow_{};
  nanos limit_{}; // of the opening, or of the drain
  nanos armed_for_ = nanos::max();
  s2_writer::effort effort_ = s2_writer::effort::none;
  bool is_opening_ = true, is_stepping_ = false;
  bool is_admitted_ = false;
  bool is_attaching_ = false; // until the directories have the link's role and filter
  bool has_waited_ = false;   // the kept input may have whole operations
  bool reads_wide_ = false;
  bool is_over_ = false;
};

} // namespace troupe::links
