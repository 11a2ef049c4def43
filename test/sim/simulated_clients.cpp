#include "test/sim/simulated_clients.hpp"

#include "protocol/peer/gateway_reply.hpp"
#include "protocol/subject/subject.hpp"

using namespace std::chrono_literals;

namespace troupe::test {

void on_shard(const client_place& at, const std::function<void(routing::shard_actor&)>& what) {
  at.server->reactors.on_input(at.reactor, [&] { what(at.server->shard(at.reactor, at.account)); });
}

void simulated_clients::require(bool holds, size_t message, const char* violation) {
  if (holds) return;
  const published& m = messages_[message];
  world_.fail(std::string(violation) + ": " + simulated_accounts.at(m.at.account) + ' ' + m.subject
              + " from " + host_of_node(m.at.server->node) + " at " + std::to_string(m.when / 1ms)
              + " ms");
}

size_t simulated_clients::subscribe(const client_place& at, const std::string& filter,
                                    const std::string& queue) {
  const size_t number = subscriptions_.size();
  subscriptions_.push_back({at, filter, queue, nullptr, {}});
  on_shard(at, [&](routing::shard_actor& shard) {
    subscriptions_[number].handle = shard.subscribe(this, filter, queue, std::to_string(number));
  });
  return number;
}

void simulated_clients::unsubscribe(size_t number) {
  subscribed& s = subscriptions_[number];
  if (s.handle == nullptr) return;
  on_shard(s.at, [&](routing::shard_actor& shard) { shard.unsubscribe(s.handle); });
  s.handle = nullptr;
}

void simulated_clients::unsubscribe_all() {
  for (size_t number = 0; number < subscriptions_.size(); ++number)
    unsubscribe(number);
}

size_t simulated_clients::publish(const client_place& at, const std::string& subject,
                                  const std::string& reply) {
  const size_t number = messages_.size();
  messages_.push_back({at, subject, world_.time, {}, {}});
  const std::string payload = std::to_string(number);
  routing::message m;
  m.subject = subject;
  m.reply = reply;
  m.payload = payload;
  m.producer = {at.reactor, id()};
  on_shard(at, [&](routing::shard_actor& shard) { shard.publish(m, nullptr); });
  return number;
}

void simulated_clients::request(const client_place& at, const std::string& subject) {
  const std::string inbox = "inbox." + std::to_string(messages_.size());
  const size_t subscription = subscribe(at, inbox, {});
  publish(at, subject, inbox);
  world_.after(10s, [this, subscription] { unsubscribe(subscription); });
}

void simulated_clients::respond(const client_place& at, size_t request, const std::string& inbox,
                                bool is_late) {
  const size_t reply = publish(at, inbox);
  world_.after(5s, [this, at, request, reply, inbox, is_late] {
    const published& asked = messages_[request];
    require(!messages_[reply].receivers.empty()
                || world_.route_broke(*at.server, *asked.at.server, asked.when - 10ms),
            reply, "a reply did not find its inbox");
    if (!world_.prefixed_requests.contains(inbox)) return;
    const bool took_prefix = world_.prefixed_replies.contains(inbox);
    if (took_prefix) ++world_.paths[rare_path::prefixed_reply];
    if (is_late) ++world_.paths[rare_path::expired_prefix];
    require(!is_late || !took_prefix, reply, "a reply took a prefix that had expired");
  });
}

bool simulated_clients::deliver(routing::subscription& sub, const routing::message& m) {
  const size_t which = std::stoul(std::string(sub.sid()));
  const size_t number = std::stoul(std::string(m.payload));
  subscribed& s = subscriptions_.at(which);
  published& message = messages_.at(number);
  require(message.at.account == s.at.account && m.subject == message.subject
              && matches_filter(m.subject, s.filter),
          number, "a subscription got a message that is not for it");
  if (s.queue.empty()) {
    require(message.receivers.insert(which).second, number, "a subscription got a message twice");
    require(std::exchange(s.latest[message.at], number) <= number, number,
            "a message was overtaken");
  } else {
    require(message.groups.insert(s.queue).second, number, "a group got a message twice");
  }
  if (m.reply.empty()) return true;
  const bool is_late = world_.below(4) == 0;
  world_.after(is_late ? routed_reply_time + 500ms : 0ms,
               [this, at = s.at, number, inbox = std::string(m.reply), is_late] {
                 respond(at, number, inbox, is_late);
               });
  return true;
}

void simulated_clients::expect_in_group(size_t message, const std::string& queue) {
  world_.after(1s, [this, message, queue] {
    require(messages_[message].groups.contains(queue), message, "a group lost a message");
  });
}

void simulated_clients::expect_exact(const client_place& at, const std::string& subject) {
  const size_t message = publish(at, subject);
  std::set<size_t> receivers;
  size_t members = 0;
  for (size_t number = 0; number < subscriptions_.size(); ++number) {
    const subscribed& s = subscriptions_[number];
    if (s.handle == nullptr || !s.at.server->is_up() || s.at.account != at.account
        || !matches_filter(subject, s.filter))
      continue;
    if (s.queue.empty()) {
      receivers.insert(number);
    } else {
      ++members;
      expect_in_group(message, s.queue);
    }
  }
  const auto known = at.server->shard(at.reactor, at.account).core().num_interest(subject);
  require(
      (known.first == 0) == receivers.empty()
          && (has_exact_weights_ ? known.second == members : (known.second == 0) == (members == 0)),
      message, "the shard's interest differs from the subscriptions");
  world_.after(1s, [this, message, receivers] {
    require(messages_[message].receivers == receivers, message, "a subscription lost a message");
  });
}

} // namespace troupe::test
