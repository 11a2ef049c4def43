// A lane for what would hold up the other connections of a reactor (the arithmetic of TLS
// handshakes, checks of hashed passwords), and the clients that wait for it.
//
// The thread gets little at a time: all others wait here, in an admission_queue, where a client
// that leaves costs nothing more.
#pragma once

#include <caf/actor_control_block.hpp>

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "actors/reactor/reactor.hpp"
#include "actors/session/admission_queue.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe {

class client_hub;

/// One of the helpers that do some of a hub's work, made when it is needed.
struct hub_helper {
  const char* what;
  size_t ends = 0; // how often it was made anew, or will be when it is needed again
  std::string last_error = {};
  nanos since{};
};

class costly_work final : private turn_hook {
public:
  using client = const caf::abstract_actor*;
  /// `in_time`: false when the client has most likely given up.
  using begin = std::function<void(bool in_time)>;
  using on_done = std::function<void(const result<void>&)>;

  costly_work(client_hub& hub, const char* what, lane_id lane, size_t at_once)
      : helper{what}, hub_(hub), at_once_(at_once * usual_weight), lane_(lane) {}

  /// Calls `job`, which has work to `run`, when it is the client's turn: now, or at the end of a
  /// later turn.
  void admit(client who, begin job);
  /// Whether `admit` would let a client wait.
  bool busy() const { return under_way_ >= at_once_ || waiting_.size() > 0; }
  void leave(client who) { waiting_.remove(who); }
  /// It will send no more, and may have given up.
  void half_closed(client who);

  /// Does `work` in the lane, then calls `done` here, with the error of an exception, unless the
  /// hub has ended. The lane gets more brief jobs at a time, and so is woken less often. After an
  /// error of this call neither function runs.
  result<void> run(std::function<void()> work, on_done done, bool is_brief = false);
  /// Takes the end of the oldest job.
  void on_job_done(const result<void>& how);
  bool runs() const { return runs_; }
  void stop();

  hub_helper helper;

private:
  void at_turn_end() override;
  void go_on_later();
  template <costly_work& (client_hub::*Work)()>
  void become_fault_target();

  static constexpr size_t usual_weight = 8; // a brief job has 1

  client_hub& hub_;
  const size_t at_once_;
  bool runs_ = false;
  std::deque<std::pair<on_done, size_t>>
      jobs_;             // in the lane, which keeps their order; with weights
  size_t under_way_ = 0; // the sum of those weights
  admission_queue<client, begin> waiting_;
  caf::strong_actor_ptr until_called_; // the reactor knows hooks by their address
  work_lane lane_;
};

} // namespace troupe
