#include "actors/raft/raft_bus.hpp"

#include <chrono>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/invariant.hpp"

namespace troupe::raft {

void raft_bus::subscribe(std::string_view subject) {
  subscriptions_.reserve(subscriptions_.size() + 1);
  routing::subscription* const sub = shard().subscribe_private(this, subject, {}, "raft");
  invariant(sub != nullptr);
  subscriptions_.push_back(sub);
}

bool raft_bus::publish(std::string_view subject, std::string_view payload, buffer* owner) {
  routing::message m;
  m.subject = subject;
  m.payload = payload;
  m.owner = owner;
  m.producer = {home_.index(), id()};
  return shard().publish_private(m);
}

void raft_bus::close() {
  shard().unsubscribe_all(std::exchange(subscriptions_, {}));
  waiting_.clear();
}

bool raft_bus::deliver(routing::subscription& sub, const routing::message& m) {
  if (!m.producer.is_remote() || is_stopped()) return false;
  const std::string_view body = m.payload.substr(m.headers().size());
  if (!listener_.wants(m.subject, body)) return false;
  if (m.owner != nullptr) {
    waiting_.push_back({buffer_ref::share(m.owner),
                        static_cast<std::size_t>(body.data() - m.owner->data()), body.size()});
  } else {
    copied_.append(body);
    waiting_.push_back({{}, copied_.size() - body.size(), body.size()});
  }
  ++sub.delivered;
  wake();
  return true;
}

/// Not among the hooks that publish: an early flush runs those within any component's publish.
void raft_bus::wake() {
  if (queued) return;
  until_turn_end_ = actor_.ctrl();
  home_.flush_later(*this);
}

void raft_bus::at_turn_end() {
  const caf::strong_actor_ptr alive = std::exchange(until_turn_end_, nullptr);
  const busy_scope busy(load_);
  load_.count_messages(waiting_.size(), home_.now());
  const std::string copied = std::exchange(copied_, {});
  for (const waiting_payload& one : std::exchange(waiting_, {})) {
    const char* const base = one.block ? one.block->data() : copied.data();
    if (!is_stopped()) contained([&] { listener_.on_payload({base + one.offset, one.size}); });
  }
  if (!is_stopped()) contained([&] { listener_.on_turn_end(); });
  // The causality rule: sockets are flushed next, perhaps with a receiver's answers.
  home_.publish_now();
}

void raft_bus::refuse(std::string_view what) {
  observe::incident event;
  event.kind = observe::incident_kind::replication_refused;
  event.detail = "the last was " + std::string(what);
  observe::record_incident(std::move(event));
  const std::uint64_t count =
      network_.malformed_messages.fetch_add(1, std::memory_order_relaxed) + 1;
  if (home_.now() < log_again_) return;
  log_again_ = home_.now() + std::chrono::seconds(10);
  log::warn("JetStream cluster: dropped {} ({} refused so far). Check that only Troupe nodes of "
            "compatible versions publish to $NRG.T.>",
            what, count);
}

void raft_bus::fail(const char* what) {
  if (is_stopped() || !network_.setup.on_failure) return;
  network_.setup.on_failure("The Raft transport on reactor " + std::to_string(home_.index())
                            + " failed: " + what);
}

} // namespace troupe::raft
