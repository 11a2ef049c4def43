#include "test/sim/simulated_flood.hpp"

#include <utility>

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

constexpr uint64_t first_flood_id = 1'000'000;
constexpr size_t flood_messages = 64, messages_per_read = 8;
constexpr size_t large_payload_bytes = size_t{32} * 1024;

} // namespace

simulated_flood::simulated_flood(cluster_simulation& world, size_t number, const client_place& from,
                                 const client_place& to, bool is_reader_slow)
    : world_(world), id_{first_flood_id + number}, from_(from), to_(to),
      subject_("flood." + std::to_string(number)), is_reader_slow_(is_reader_slow) {
  on_shard(to_, [&](routing::shard_actor& shard) {
    subscription_ = shard.subscribe(this, subject_, {}, "1");
  });
  from_.server->hub(from_.reactor).add_internal_producer(id_, [this](const pace_notice& notice) {
    if (notice.what == pace_order::stall || notice.what == pace_order::kept_up) return;
    on_pace(notice.what == pace_order::hold || notice.what == pace_order::lag);
  });
  world_.after(500ms, [this] { publish_some(); }); // the interest has to arrive first
}

void simulated_flood::publish_some() {
  is_waiting_ = holds_ > 0;
  if (is_waiting_) return;
  on_shard(from_, [&](routing::shard_actor& shard) {
    for (size_t n = 0; n < messages_per_read; ++n) {
      std::string payload = std::to_string(sent_++);
      if (!is_reader_slow_) payload.resize(large_payload_bytes, ' ');
      routing::message m;
      m.subject = subject_;
      m.payload = payload;
      m.producer = {from_.reactor, id_};
      shard.publish(m, nullptr);
    }
  });
  if (sent_ < flood_messages)
    world_.after(is_reader_slow_ ? 40ms : 1ms, [this] { publish_some(); });
}

void simulated_flood::on_pace(bool waits) {
  holds_ += waits ? 1 : -1;
  if (holds_ < 0) world_.fail(subject_ + " was released more often than held");
  if (waits && !std::exchange(was_held_, true) && from_.server != to_.server)
    ++world_.paths[is_reader_slow_ ? rare_path::held_by_reader : rare_path::held_by_backlog];
  if (holds_ == 0 && std::exchange(is_waiting_, false))
    world_.after({}, [this] { publish_some(); });
}

bool simulated_flood::deliver(routing::subscription&, const routing::message& m) {
  const size_t number = std::stoul(std::string(m.payload.substr(0, 4)));
  if (number < std::exchange(next_expected_, number + 1))
    world_.fail("a message of " + subject_ + " came twice, or was overtaken");
  ++received_;
  if (!is_reader_slow_ || !held_.insert(m.producer.id).second) return true;
  client_hub& hub = to_.server->hub(to_.reactor);
  hub.hold_producer_of(m.producer);
  // The longer holds have to be renewed.
  world_.after(world_.up_to(1200ms), [this, &hub, producer = m.producer] {
    to_.server->reactors.on_input(to_.reactor, [&] { hub.release_producer_of(producer); });
    held_.erase(producer.id);
  });
  return true;
}

void simulated_flood::check(bool is_lossless) {
  if (sent_ < flood_messages || holds_ != 0)
    world_.fail("the publisher of " + subject_ + " is still held");
  else if (is_lossless && received_ != sent_) world_.fail("messages of " + subject_ + " were lost");
  on_shard(to_, [&](routing::shard_actor& shard) { shard.unsubscribe(subscription_); });
}

} // namespace troupe::test
