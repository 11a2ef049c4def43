// A thread for what would hold up the other connections of a reactor (the arithmetic of TLS
// handshakes, checks of hashed passwords), and the clients that wait for it.
//
// The thread gets little at a time: all others wait here, in an admission_queue, where a client
// that leaves costs nothing more. An actor of the hub, made with its first work and anew when it
// has failed; an idle one sleeps.
#pragma once

#include <caf/actor_control_block.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <memory>
#include <string>

#include "actors/reactor/reactor.hpp"
#include "actors/session/admission_queue.hpp"

namespace troupe {

class client_hub;

/// One of the actors that do some of a hub's work, made when it is needed.
struct hub_helper {
  const char* what;
  size_t ends = 0; // how often it was made anew, or will be when it is needed again
  std::string last_error = {};
  nanos since{};
};

using work_ptr = std::shared_ptr<std::function<void()>>;
using worker_handle = caf::typed_actor<caf::reacts_to<work_ptr>>;

class costly_work final : private turn_hook {
public:
  using client = const caf::abstract_actor*;
  /// `in_time`: false when the client has most likely given up.
  using begin = std::function<void(bool in_time)>;

  costly_work(client_hub& hub, const char* what, size_t at_once)
      : helper{what}, hub_(hub), at_once_(at_once * usual_weight) {}

  /// Calls `job`, which has work to `run`, when it is the client's turn: now, or at the end of a
  /// later turn.
  void admit(client who, begin job);
  /// Whether `admit` would let a client wait.
  bool busy() const { return under_way_ >= at_once_ || waiting_.size() > 0; }
  void leave(client who) { waiting_.remove(who); }
  /// It will send no more, and may have given up.
  void half_closed(client who);

  /// Does `work` on the thread, then calls `done` here, unless the hub has ended. Throws
  /// std::system_error when there is no thread. It gets more brief jobs at a time, and so is woken
  /// less often.
  void run(std::function<void()> work, std::function<void()> done, bool is_brief = false);
  bool runs() const { return static_cast<bool>(worker_); }
  /// The hub heard that an actor has ended; whether it was the worker.
  bool on_down(const caf::actor_addr& who);
  void stop();

  hub_helper helper;

private:
  void at_turn_end() override;
  void go_on_later();

  static constexpr size_t usual_weight = 8; // a brief job has 1

  client_hub& hub_;
  const size_t at_once_;
  worker_handle worker_;
  unsigned generation_ = 0; // of worker_
  size_t under_way_ = 0;    // the weight of the jobs that the worker has
  admission_queue<client, begin> waiting_;
  caf::strong_actor_ptr until_called_; // the reactor knows hooks by their address
};

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::work_ptr)
