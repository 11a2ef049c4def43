#include "actors/session/costly_work.hpp"

#include <caf/send.hpp>
#include <openssl/crypto.h>

#include <exception>
#include <utility>

#include "actors/reactor/own_thread.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe {

namespace {

/// The unit is for CAF, which refers to null when a function has no argument of its own.
// NOLINTNEXTLINE(performance-unnecessary-value-param)
worker_handle::behavior_type client_worker(worker_handle::pointer self, caf::unit_t) {
  self->set_exception_handler([](std::exception_ptr& failure) { return error_of(failure); });
  // CAF counts its thread as gone a moment before it is: at the process's end nobody else would.
  self->attach_functor([](const caf::error&) { OPENSSL_thread_stop(); });
  return {
      // What it holds is let go of here: a client is told when nobody else has a hand on its stage.
      [](const work_ptr& work) { std::exchange(*work, {})(); },
  };
}

} // namespace

void costly_work::admit(client who, begin job) {
  if (!busy()) return job(true);
  waiting_.add(who, std::move(job), hub_.home().now());
}

void costly_work::half_closed(client who) { waiting_.half_closed(who, hub_.home().now()); }

void costly_work::run(std::function<void()> work, std::function<void()> done, bool is_brief) {
  if (!worker_) {
    worker_ = spawn_on_thread<caf::monitored>(hub_.system(), hub_, client_worker, caf::unit);
    add_fault_target({worker_.address(), std::string(helper.what)});
    helper.since = steady_now();
    ++generation_;
  }
  const size_t weight = is_brief ? 1 : usual_weight;
  under_way_ += weight;
  const auto told = [this, done = std::move(done), generation = generation_, weight] {
    if (generation == generation_ && under_way_ > 0) under_way_ -= weight;
    done();
    go_on_later();
  };
  hub_.request(worker_, caf::infinite, std::make_shared<std::function<void()>>(std::move(work)))
      .then(told, [told](const caf::error&) { told(); });
}

bool costly_work::on_down(const caf::actor_addr& who) {
  if (!worker_ || who != worker_.address()) return false;
  worker_ = nullptr;
  under_way_ = 0;
  go_on_later();
  return true;
}

void costly_work::stop() {
  waiting_.clear();
  if (worker_) anon_send_exit(worker_, caf::exit_reason::user_shutdown);
  worker_ = nullptr;
}

/// Whose turn comes may read from its socket, which no message's handler may do.
void costly_work::go_on_later() {
  if (queued || waiting_.size() == 0) return;
  until_called_ = caf::strong_actor_ptr(hub_.ctrl());
  hub_.home().flush_later(*this);
}

void costly_work::at_turn_end() {
  const caf::strong_actor_ptr until_done = std::move(until_called_);
  until_called_ = nullptr;
  while (under_way_ < at_once_) {
    auto turn = waiting_.next(hub_.home().now());
    if (!turn) return;
    turn->job(turn->in_time);
  }
}

} // namespace troupe
