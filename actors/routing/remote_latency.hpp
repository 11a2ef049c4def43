// The latency of a service whose requester and responder are at different servers.
//
// The requester's server ends the reply subject with `.<address>.T`. The responder's server sees
// that, times the responder, and publishes its part to `$SYS.LATENCY.M2.<address>`, where the
// requester's server merges it with its own. This is nats-server's protocol; an address here names
// one exchange. An event whose part does not come is published without the responder.
//
// Belongs to an exchange and its reactor.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "actors/routing/exchange.hpp"

namespace troupe::routing {

class remote_latency final : private subscriber {
public:
  /// `publish` completes an event with its responder, if that is at this server, and publishes it.
  remote_latency(reactor& home, const account_ptr& system, const std::string& address,
                 std::function<void(measured_answer_ptr)> publish);
  ~remote_latency() { timer_.cancel(); }
  /// Forgets everything. The subscription ends with the system account's shard.
  void close();

  /// Cheap enough for each routed message.
  static bool is_tracked(std::string_view reply) {
    return reply.ends_with(".T") && reply.starts_with("_R_.") && reply.size() <= longest_reply;
  }

  // At the requester's server.
  const std::string& reply_suffix() const { return suffix_; }
  void await_part(std::string_view reply, measured_answer_ptr own);

  // At the responder's server.
  void on_routed_request(const account& in, std::string_view reply);
  void on_routed_reply(const account& in, const message& reply);

private:
  static constexpr size_t longest_reply = 128;

  /// The two come by different routes, in any order.
  struct halves {
    measured_answer_ptr own;
    std::optional<responder_latency> part;
  };

  bool deliver(subscription& sub, const message& m) override;
  void expired(subscription&) override {}
  client_id id() const override { return client_id{}; }

  void add(const std::string& key, halves half);
  void expire_oldest();
  static void timer_fired(void* self, nanos now);

  reactor& home_;
  const std::weak_ptr<account> system_;
  const std::string suffix_;
  std::function<void(measured_answer_ptr)> publish_; // empty once closed
  // Keys are "<account> <reply subject>".
  std::unordered_map<std::string, halves> unmerged_;
  std::deque<std::pair<nanos, std::string>> merge_deadlines_;
  std::unordered_map<std::string, nanos> requested_at_;
  std::deque<std::string> requests_; // oldest first, answered ones too
  timer timer_;
};

} // namespace troupe::routing
