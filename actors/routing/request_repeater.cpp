#include "actors/routing/request_repeater.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "actors/routing/message_trace.hpp"
#include "actors/routing/shard_actor.hpp"

namespace troupe::routing {
namespace {

constexpr std::chrono::seconds repeater_tick{5};
/// A leader takes each message in one piece of work.
constexpr std::size_t repeats_per_message = 256;

std::atomic<std::size_t> bytes_of_repeaters{0};

} // namespace

request_repeater::request_repeater(shard_actor& shard)
    : shard_(shard), requests_(bytes_of_repeaters),
      timer_([](void* self, nanos now) { static_cast<request_repeater*>(self)->on_timer(now); },
             this) {}

void request_repeater::on_publish(shard_actor& shard, const message& m, const match_result& r) {
  if (!shard.peers_ || (shard.peers_->present() & place_bit(shard.links_place_)) == 0
      || !m.subject.starts_with("$JS."))
    return;
  std::uint64_t raft_group = 0;
  for (const queue_match& q : r.queues)
    if (raft_group == 0) raft_group = raft_group_of_consumers(q.name);
  // The consumers of a stream with one replica have plain subscriptions, as a mere observer has.
  const bool may_have_one_replica = raft_group == 0 && (!r.plain.empty() || r.remote_plain != 0);
  if (may_have_one_replica && !shard.repeater_) return;
  const ack_or_pull to = parse_ack_or_pull(m.subject);
  if (to.stream.empty() || (to.is_pull && m.reply.empty()) || !m.stream_subject.empty()
      || (m.trace != nullptr && m.trace->only())
      || (may_have_one_replica && !shard.repeater_->requests_.has(to.stream)))
    return;
  if (!shard.repeater_) shard.repeater_ = std::make_unique<request_repeater>(shard);
  request_repeater& self = *shard.repeater_;
  const nanos now = shard.home().now();
  self.requests_.add(
      to, raft_group,
      {m.subject, m.reply, m.payload, static_cast<std::uint32_t>(m.headers().size()), {}}, now);
  if (!self.timer_.armed()) shard.home().timers().arm(self.timer_, now + repeater_tick);
}

void request_repeater::on_interest(std::string_view subject) {
  if (!subject.starts_with(repeat_subject_prefix)
      || !requests_.has(subject.substr(repeat_subject_prefix.size())))
    return;
  due_.emplace(subject);
  shard_.publish_at_turn_end();
}

void request_repeater::at_turn_end() {
  if (due_.empty()) return;
  for (const std::string& subject : std::exchange(due_, {}))
    repeat(subject);
}

void request_repeater::repeat(const std::string& subject) {
  const std::string_view stream = std::string_view(subject).substr(repeat_subject_prefix.size());
  // A leader on this reactor takes a message within the call, so all are encoded before the first.
  std::vector<std::pair<std::string, std::string>> payloads; // with their queue groups
  for (const queue_match& q : shard_.core().match(subject).queues) {
    // The leader relies on ages that were measured after it had subscribed.
    const std::vector<repeated_request> all =
        requests_.repeats_for(stream, raft_group_of_repeats(q.name), steady_now());
    for (std::size_t at = 0; at < all.size(); at += repeats_per_message) {
      const std::size_t count = std::min(repeats_per_message, all.size() - at);
      payloads.emplace_back(std::string(q.name), encode_repeats({all.data() + at, count}));
    }
  }
  for (const auto& [group, payload] : payloads) {
    message m;
    m.subject = subject;
    m.payload = payload;
    m.producer.reactor = shard_.home().index();
    shard_.send_to_group(group, m, {});
  }
}

void request_repeater::on_timer(nanos now) {
  requests_.expire(now);
  if (!requests_.empty()) shard_.home().timers().arm(timer_, now + repeater_tick);
}

} // namespace troupe::routing
