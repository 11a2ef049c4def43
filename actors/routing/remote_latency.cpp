#include "actors/routing/remote_latency.hpp"

#include "protocol/peer/gateway_reply.hpp"

namespace troupe::routing {
namespace {

constexpr char latency_part_prefix[] = "$SYS.LATENCY.M2.";
constexpr size_t most_tracked_requests = 16 * 1024;
constexpr nanos latency_part_timeout = std::chrono::seconds(2);

std::string tracking_key(const std::string& account, std::string_view reply) {
  return account + ' ' + std::string(reply);
}

} // namespace

remote_latency::remote_latency(reactor& home, const account_ptr& system, const std::string& address,
                               std::function<void(measured_answer_ptr)> publish)
    : home_(home), system_(system), suffix_('.' + address + ".T"), publish_(std::move(publish)),
      timer_(timer_fired, this) {
  system->shard(home.index()).subscribe(this, latency_part_prefix + address, {}, "latency");
}

void remote_latency::close() {
  timer_.cancel();
  publish_ = nullptr;
  unmerged_.clear();
  merge_deadlines_.clear();
}

// -- the requester's server -----------------------------------------------------------------------

void remote_latency::await_part(std::string_view reply, measured_answer_ptr own) {
  const std::string key = tracking_key(own->exporter->name(), reply);
  add(key, {std::move(own), std::nullopt});
}

bool remote_latency::deliver(subscription& sub, const message& m) {
  ++sub.delivered;
  const auto part = read_responder_latency(m.payload.substr(m.headers().size()));
  if (!part) return true;
  // nats-server names the reply as it crossed the gateway, with the prefix.
  const auto routed = read_routed_reply(part->reply);
  add(tracking_key(part->account, routed ? routed->inbox : part->reply), {nullptr, part});
  return true;
}

void remote_latency::add(const std::string& key, halves half) {
  if (!publish_) return;
  if (merge_deadlines_.size() >= most_tracked_requests) expire_oldest();
  const auto [it, is_first] = unmerged_.try_emplace(key);
  halves& both = it->second;
  if (half.own) both.own = std::move(half.own);
  else both.part = std::move(half.part);
  if (is_first) {
    merge_deadlines_.emplace_back(home_.now() + latency_part_timeout, key);
    if (!timer_.armed()) home_.timers().arm(timer_, merge_deadlines_.front().first);
  }
  if (!both.own || !both.part) return;
  merge_latency(both.own->latency, *both.part);
  publish_(std::move(both.own));
  unmerged_.erase(it);
}

void remote_latency::expire_oldest() {
  const auto node = unmerged_.extract(merge_deadlines_.front().second);
  merge_deadlines_.pop_front();
  if (node && node.mapped().own) publish_(node.mapped().own);
}

void remote_latency::timer_fired(void* self, nanos now) {
  auto& s = *static_cast<remote_latency*>(self);
  while (!s.merge_deadlines_.empty() && s.merge_deadlines_.front().first <= now)
    s.expire_oldest();
  if (!s.merge_deadlines_.empty()) s.home_.timers().arm(s.timer_, s.merge_deadlines_.front().first);
}

// -- the responder's server -----------------------------------------------------------------------

void remote_latency::on_routed_request(const account& in, std::string_view reply) {
  if (requests_.size() >= most_tracked_requests) {
    requested_at_.erase(requests_.front());
    requests_.pop_front();
  }
  requested_at_[requests_.emplace_back(tracking_key(in.name(), reply))] = steady_now();
}

void remote_latency::on_routed_reply(const account& in, const message& reply) {
  const auto requested = requested_at_.extract(tracking_key(in.name(), reply.subject));
  if (!requested || !publish_) return;
  const std::string_view rest = reply.subject.substr(0, reply.subject.rfind('.'));
  auto part = std::make_shared<measured_answer>();
  service_latency& l = part->latency;
  l.subject = latency_part_prefix + std::string(rest.substr(rest.rfind('.') + 1));
  l.took = steady_now() - requested.mapped();
  l.asked_at_ns = observe::wall_now().time_since_epoch().count() - l.took.count();
  l.part_account = in.name();
  l.part_reply = reply.subject;
  part->exporter = system_.lock();
  part->responder = reply.producer;
  if (part->exporter) publish_(std::move(part));
}

} // namespace troupe::routing
