#include "test/sim/simulated_flood.hpp"

#include <utility>

#include "protocol/limits.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr uint64_t first_flood_id = 1'000'000;
constexpr size_t flood_messages = 64, messages_per_read = 8;
constexpr nanos lag_time = 4s;

/// A lag stops a publisher only after `probation_bytes`.
size_t payload_bytes_of(flood_kind kind) {
  if (kind == flood_kind::holding_reader) return 4;
  return kind == flood_kind::large ? size_t{32} * 1024 : 4096;
}

} // namespace

simulated_flood::simulated_flood(cluster_simulation& world, size_t number, const client_place& from,
                                 const client_place& to, flood_kind kind)
    : world_(world), id_{first_flood_id + number}, from_(from), to_(to),
      subject_("flood." + std::to_string(number)), kind_(kind) {
  on_shard(to_, [&](routing::shard_actor& shard) {
    subscription_ = shard.subscribe(this, subject_, {}, "1");
    if (kind_ == flood_kind::lagging_reader)
      healthy_subscription_ = shard.subscribe(&healthy_, subject_, {}, "2");
  });
  from_.server->hub(from_.reactor).add_internal_producer(id_, [this](const pace_notice& notice) {
    on_pace(notice);
  });
  world_.after(500ms, [this] { publish_some(); }); // the interest has to arrive first
}

void simulated_flood::publish_some() {
  is_waiting_ = pacing_.waits();
  if (is_waiting_) return;
  on_shard(from_, [&](routing::shard_actor& shard) {
    for (size_t n = 0; n < messages_per_read; ++n) {
      std::string payload = std::to_string(sent_++);
      payload.resize(payload_bytes_of(kind_), ' ');
      routing::message m;
      m.subject = subject_;
      m.payload = payload;
      m.producer = {from_.reactor, id_};
      m.hurry = pacing_.current();
      shard.publish(m, nullptr);
      if (m.hurry != haste::none) pacing_.on_read(std::ssize(payload), world_.time);
    }
  });
  if (sent_ < flood_messages)
    world_.after(kind_ == flood_kind::large ? 1ms : 40ms, [this] { publish_some(); });
}

void simulated_flood::on_pace(const pace_notice& notice) {
  using enum pace_order;
  pacing_.on_notice(notice, default_max_pending_bytes, world_.time);
  const bool begins = notice.what == hold || notice.what == lag;
  if (begins) ++holds_;
  if (notice.what == release || notice.what == lag_over) --holds_;
  if (holds_ < 0) world_.fail(subject_ + " was released more often than held");
  if (from_.server != to_.server) {
    const bool is_large = kind_ == flood_kind::large;
    if (begins && !std::exchange(was_held_, true))
      ++world_.paths[is_large ? rare_path::held_by_backlog : rare_path::held_by_reader];
    if (is_forced(pacing_.current()) && !std::exchange(was_hurried_, true))
      ++world_.paths[rare_path::hurried_past_reader];
  }
  if (!pacing_.waits() && std::exchange(is_waiting_, false))
    world_.after({}, [this] { publish_some(); });
}

void simulated_flood::slow_down(const routing::producer_ref& who) {
  using enum pace_order;
  const bool lags = kind_ == flood_kind::lagging_reader;
  client_hub& hub = to_.server->hub(to_.reactor);
  hub.pace(who, {lags ? lag : hold, static_cast<uint32_t>(value(id_))});
  // The longer holds have to be renewed.
  world_.after(lags ? lag_time : world_.up_to(1200ms), [this, &hub, who, lags] {
    has_waited_for_lag_ = has_waited_for_lag_ || (lags && sent_ < flood_messages);
    to_.server->reactors.on_input(to_.reactor, [&] { hub.pace(who, {lags ? lag_over : release}); });
    held_.erase(who.id);
  });
}

bool simulated_flood::deliver(routing::subscription&, const routing::message& m) {
  const size_t number = std::stoul(std::string(m.payload.substr(0, 4)));
  if (number < std::exchange(next_expected_, number + 1))
    world_.fail("a message of " + subject_ + " came twice, or was overtaken");
  ++received_;
  if (kind_ != flood_kind::large && held_.insert(m.producer.id).second) slow_down(m.producer);
  return true;
}

void simulated_flood::check(bool is_lossless) {
  if (sent_ < flood_messages || holds_ != 0)
    world_.fail("the publisher of " + subject_ + " is still held");
  else if (is_lossless && received_ != sent_) world_.fail("messages of " + subject_ + " were lost");
  else if (is_lossless && has_waited_for_lag_)
    world_.fail("a slow reader of " + subject_ + " has held up one that keeps up");
  on_shard(to_, [&](routing::shard_actor& shard) {
    shard.unsubscribe(subscription_);
    if (healthy_subscription_ != nullptr) shard.unsubscribe(healthy_subscription_);
  });
}

} // namespace troupe::test
