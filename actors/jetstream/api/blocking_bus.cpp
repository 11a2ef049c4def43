#include "actors/jetstream/api/blocking_bus.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/units.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/reactor/reactor.hpp"
#include "storage/files/thread_progress.hpp"

namespace troupe::jetstream {
namespace {

constexpr nanos bus_wait_step = std::chrono::milliseconds(50);

std::size_t weight_in_inbox(const bus_message& m) {
  return sizeof m + m.subject.size() + m.reply.size() + m.headers.size() + m.body.size();
}

} // namespace

error silence_of(nanos timeout) {
  return {errc::io_failed, "no answer within " + observe::format_span(timeout)};
}

void bus_inbox::add(bus_message message) {
  const std::lock_guard lock(mutex_);
  has_overflown_ = has_overflown_ || bytes_ > most_bytes_;
  if (!has_overflown_) bytes_ += weight_in_inbox(messages_.emplace_back(std::move(message)));
  changed_.notify_one();
}

bool bus_inbox::is_ready() const {
  const std::lock_guard lock(mutex_);
  return !messages_.empty();
}

std::optional<result<bus_message>> bus_inbox::take() {
  const std::lock_guard lock(mutex_);
  if (has_overflown_) return error{errc::limit_exceeded, "the client does not wait for answers"};
  if (messages_.empty()) return std::nullopt;
  bus_message next = std::move(messages_.front());
  messages_.pop_front();
  bytes_ -= weight_in_inbox(next);
  return next;
}

void bus_inbox::wait(nanos until) const {
  if (machine_port::current == nullptr) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, until - steady_now(), [this] { return !messages_.empty(); });
    return;
  }
  // A machine tests conditions only after an event, so the deadline has to be one.
  const auto alarm = machine_port::current->make_thread(
      [until] { return steady_now() < until ? until : machine_thread::idle; });
  alarm->wake();
  yield_until([&] { return is_ready() || steady_now() >= until; });
}

result<bus_message> blocking_bus::receive(bus_inbox& from, nanos timeout) {
  const nanos until = steady_now() + timeout;
  for (bool is_late = false;; is_late = steady_now() >= until) {
    storage::note_progress(); // this wait has a timeout
    if (tick_) tick_();
    if (auto next = from.take()) return std::move(*next);
    if (is_late) return silence_of(timeout);
    const result<void> open = wait(from, std::min(until, steady_now() + bus_wait_step));
    if (!open && !from.is_ready()) return open.error();
  }
}

void blocking_bus::pause(nanos span) {
  bus_inbox empty;
  static_cast<void>(receive(empty, span));
}

} // namespace troupe::jetstream
