#include "actors/jetstream/migrate/traffic_guard.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/routing/shard_actor.hpp"
#include "actors/routing/untaken_watch.hpp"

namespace troupe::jetstream {
namespace {

/// Only publishers inside the server reach the second bound: nothing holds them back.
constexpr std::size_t guard_holds_from_bytes = 4 << 20, most_guarded_bytes = 256 << 20;

} // namespace

traffic_guard::traffic_guard(routing::account_ptr account, reactor& home, client_hub& hub)
    : account_(std::move(account)), home_(home), publishers_(hub) {
  shard().guard_by(this);
}

traffic_guard::~traffic_guard() { shard().guard_by(nullptr); }

bool traffic_guard::takes(const routing::message& m) {
  if (m.producer.is_remote() || (m.trace != nullptr && m.trace->only())) return false;
  if (!core_.is_held(m.subject)) {
    core_.note({m.subject, m.reply, m.payload.substr(m.headers().size()), value(m.producer.id)},
               home_.now());
    return false;
  }
  if (m.watch != nullptr) m.watch->took();
  if (held_bytes_ > guard_holds_from_bytes) publishers_.hold(m.producer);
  if (held_bytes_ > most_guarded_bytes) {
    ++dropped_;
    return true;
  }
  held_.push_back({std::string(m.subject), std::string(m.reply), std::string(m.payload),
                   std::string(m.stream_subject), m.header_bytes, m.producer, m.wants_untaken,
                   m.by_service});
  held_bytes_ += sizeof(held_message) + m.subject.size() + m.reply.size() + m.payload.size();
  return true;
}

void traffic_guard::release(bool has_moved) {
  const auto wake_ups =
      has_moved ? core_.wake_readers(home_.now()) : std::vector<traffic_core::wake_up>{};
  core_.end();
  for (const traffic_core::wake_up& one : wake_ups) {
    routing::message m;
    m.subject = one.subject;
    m.payload = one.headers;
    m.header_bytes = static_cast<std::int32_t>(one.headers.size());
    m.producer.reactor = home_.index();
    shard().publish(m, nullptr);
  }
  for (const held_message& one : std::exchange(held_, {})) {
    routing::message m;
    m.subject = one.subject;
    m.reply = one.reply;
    m.payload = one.payload;
    m.stream_subject = one.stream_subject;
    m.header_bytes = one.header_bytes;
    m.producer = one.producer;
    m.wants_untaken = one.wants_untaken;
    m.by_service = one.by_service;
    shard().publish_guarded(m);
    home_.run_early_flushes();
  }
  held_bytes_ = 0;
  publishers_.release();
  if (dropped_ > 0)
    log::error("JetStream has dropped {} of account {} while a stream moved here from nats-server",
               observe::format_count(std::exchange(dropped_, 0), "message"), account_->name());
}

} // namespace troupe::jetstream
