// A client's connection without its protocol: the life from accept to close, and the parts that
// every protocol needs. A member of the connection's actor, and all that the hub knows of it.
//
// A connection first opens (connection_opening.hpp), and nothing is parsed before that; a plain TCP
// client is open at once. The reactor calls it when the socket is ready or the turn ends. Closing
// is always put off to the end of the turn, so no caller loses the object under its feet.
#pragma once

#include <exception>
#include <memory>
#include <string_view>

#include "actors/reactor/connection_io.hpp"
#include "actors/session/account_access.hpp"
#include "actors/session/client_login.hpp"
#include "actors/session/client_protocol.hpp"
#include "actors/session/client_report.hpp"
#include "actors/session/connection_pacing.hpp"

namespace troupe {

class client_hub;
class connection_opening;

class hub_client final : public io_handler,
                         public turn_hook,
                         public link_waiter,
                         public routing::producer {
public:
  /// Calls nothing of `protocol` before `start`.
  hub_client(client_hub& hub, client_protocol& protocol, accepted_socket& socket, client_id id);
  ~hub_client();
  hub_client(const hub_client&) = delete;
  hub_client& operator=(const hub_client&) = delete;

  /// The message handlers of the actor.
  client_handle::behavior_type behavior();

  /// Begins the opening. `is_refused` closes it at once, for a full server.
  void start(bool is_refused);
  /// Ends the connection at the end of this turn.
  void close(closed_reason reason);
  /// The same for a connection whose client id another one has: the input that waits still counts.
  /// `successor_waits`: paced input may take up to `rate_gate::soon`.
  void close_taken_over(bool successor_waits = false);
  /// The same for the server's stop. Libraries leave a request that loses its connection to its
  /// timeout, so an open one gets a moment for its answer.
  void close_behind_answer();
  bool is_leaving() const { return is_leaving_; }
  /// A reload: the hub's new policy, which lives until all sessions obey the next one.
  void obey(const node_policy& policy);
  /// Whether it obeys the hub's newest.
  bool obeys() const;

  bool is_open() const { return state_ == state::open; }
  bool is_opening() const { return state_ == state::opening; }
  bool closing() const { return state_ > state::open; }
  /// The client has left, and the connection stays for input that waits for a rate limit.
  bool has_departed() const { return has_departed_; }
  /// It has a rate limit, and input that has arrived. May cost a system call.
  bool has_paced_input() const { return pacing.rate() != nullptr && has_unread_input(); }
  listener_kind kind() const { return kind_; }
  client_hub& hub() const { return *hub_; }
  reactor& home() const;
  client_protocol& protocol() const { return protocol_; }
  client_handle handle() const;
  routing::producer_ref as_producer() const { return {reactor_, report.id()}; }
  /// nullptr for a client that came without.
  websocket_stage* websocket() const { return has_stages_ ? io.socket().websocket() : nullptr; }

  // -- for the parts

  /// Has the reactor watch for what the connection waits for now.
  void update_interest();
  void arm_flow_timer();
  void arm_flow_timer_if_idle() {
    if (!flow_timer_.armed()) arm_flow_timer();
  }
  /// Call it when the protocol's deadline may have come nearer.
  void follow_deadline();
  void read_failed(const io_result& r);
  /// TLS or WebSocket stand on the socket from now on.
  void note_stages() { has_stages_ = true; }
  /// The hub lets its TLS handshake begin.
  void take_handshake_turn();
  /// Offers the input that waits to the protocol again, at the end of the turn.
  void resume_later();
  /// Why `sub` cannot have a traced message, in the words of traces; empty: it can.
  std::string_view refusal_of_traced(const routing::subscription& sub,
                                     const routing::message& m) const;
  /// One session's failure never takes others down: it is closed.
  template <class F>
  void contained(F&& call) {
    try {
      call();
    } catch (const std::exception& e) {
      fail(e.what());
    }
  }

  void on_io(uint32_t events) override;
  void at_turn_end() override;
  void link_opened(reactor_index target) override;
  void pause_for_link(reactor_index target) override;
  routing::requester_text describe_requester(const routing::requester_view& how) const override {
    return report.describe_requester(how);
  }

private:
  enum class state : uint8_t { opening, open, closing, lingering, closed };
  struct reader;

  void refuse();
  void go_on_opening();
  void open_session();
  void hand_over(bool is_leaf);
  bool join();
  bool still_pinned(const node_policy& policy) const;

  bool reads() const;
  bool has_unread_input() const;
  bool watches_for_end() const;
  void on_half_closed();
  void on_departed();
  void handle_io(uint32_t events);
  /// False: the socket had nothing.
  bool read();
  void close_behind_input();
  void read_what_waits();
  size_t take_input(std::string_view bytes);
  void on_verdict(const auth_decision& decision);
  void resume_input();

  void fail(const char* what);
  void take_deferred_input();
  void end_turn();
  void begin_lingering();
  /// Nothing is left to send, here or in the stages below.
  bool drained();
  void teardown();

  void arm_protocol_timer();
  void on_protocol_timer(nanos now);
  void on_flow_timer(nanos now);
  static void protocol_timer_fired(void* self, nanos now);
  static void flow_timer_fired(void* self, nanos now);

  client_hub* hub_;
  caf::strong_actor_ptr hub_ref_; // keeps hub_ there until the last byte is flushed
  client_protocol& protocol_;
  uint32_t obeyed_; // hub_'s policy_number()
  state state_ = state::opening;
  listener_kind kind_;
  reactor_index reactor_;
  closed_reason reason_ = closed_reason::unknown;

public:
  connection_io io;
  connection_pacing pacing;
  account_access access;
  client_report report;
  client_login login;

private:
  std::unique_ptr<connection_opening> opening_;              // only while it opens
  std::unique_ptr<observe::connection_snapshot> last_words_; // taken when closing begins
  timer protocol_timer_;
  timer flow_timer_; // write deadline, hold of producers, own hold, linger, opening
  nanos armed_for_ = nanos::max(), close_due_ = nanos::max();
  uint64_t links_full_ = 0;     // the links to other reactors that this producer waits for
  uint32_t last_input_ = 0;     // with `defers_takeover_`: bytes that came before it and are unread
  bool has_stages_ : 1 = false; // beyond TCP
  bool has_opened_ : 1 = false;
  bool has_departed_ : 1 = false;
  bool is_half_closed_ : 1 = false; // the client closed its side during its login
  bool reads_wide_ : 1 = false;     // large payloads come faster than they are read
  bool is_taken_over_ : 1 = false;  // it closes in this turn
  bool successor_waits_ : 1 = false;
  bool defers_takeover_ : 1 = false; // it closes behind its paced input
  bool is_leaving_ : 1 = false;      // it closes behind its next delivery
  bool resumes_ : 1 = false;         // the input that waits is offered again in this turn
};

} // namespace troupe
