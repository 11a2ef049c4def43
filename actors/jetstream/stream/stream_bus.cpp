#include "actors/jetstream/stream/stream_bus.hpp"

#include <utility>

#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/jetstream/stream/imported_service.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/jetstream/dead_letter_access.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/rollback.hpp"

namespace troupe::jetstream {

bool stream_bus::has_interest(std::string_view subject) const {
  if (account_.is_abandoned_pull(subject, reactor())) return false;
  return shard().core().has_interest(subject) || is_imported_service(shard(), subject);
}

std::optional<std::string> stream_bus::map(std::string_view subject, std::uint64_t chance) const {
  const auto& links = shard().links();
  return links ? links->mappings.select(subject, links->cluster, chance) : std::nullopt;
}

void stream_bus::post(notice what) {
  notices_.push_back(std::move(what));
  turns_.soon();
}

routing::message stream_bus::compose(std::string_view to, std::string_view headers,
                                     std::string_view body) {
  routing::message m;
  m.subject = to;
  m.payload = body;
  m.producer = {reactor(), id_};
  if (headers.empty()) return m;
  m.header_bytes = static_cast<std::int32_t>(headers.size());
  if (body.empty() || headers.data() + headers.size() == body.data())
    m.payload = {headers.data(), headers.size() + body.size()};
  else m.payload = joined_.assign(headers).append(body);
  return m;
}

void stream_bus::flush_notices() {
  if (notices_.empty()) return;
  for (const notice& one : std::exchange(notices_, {})) {
    const output_kind kind = one.wants_no_responders ? output_kind::request : output_kind::notice;
    const held_message m{kind, one.to, one.reply, {}, one.headers, one.body};
    if (held_ != nullptr) held_->add(m, turns_.home().buffers());
    else send_notice(m);
  }
}

void stream_bus::send_notice(const held_message& what) {
  // The API of a domain is a mapping.
  const auto mapped = what.to.starts_with("$JS.") ? shard().map(what.to) : std::nullopt;
  routing::message m = compose(mapped ? *mapped : what.to, what.headers, what.body);
  m.reply = what.reply;
  if (!shard().publish(m, nullptr) && what.kind == output_kind::request)
    post_no_responders(what.reply);
}

void stream_bus::post_no_responders(std::string_view reply) {
  post({std::string(reply), "NATS/1.0 503\r\n\r\n"});
}

bool stream_bus::deliver_to_consumer(const routing::message& m) {
  for (const routing::queue_match& group : shard().core().match(m.subject).queues)
    if (group.name == consumer_queue_ && !group.members.empty())
      return group.members[0]->owner->deliver(*group.members[0], m);
  return false;
}

void stream_bus::release(const held_message& m, routing::producer* held_back) {
  if (m.kind == output_kind::delivery) send_delivery(m, held_back);
  else if (m.kind == output_kind::answer) send(compose(m.to, m.headers, m.body), nullptr);
  else send_notice(m);
}

bool stream_bus::send(const routing::message& m, routing::producer* held_back) {
  sending_ = true;
  const rollback done([this] { sending_ = false; });
  // Only answers hold no producer back. A delivery goes where a client has chosen.
  if (held_back == nullptr && is_answer_subject(m.subject)) return shard().publish_private(m);
  return shard().publish(m, held_back);
}

void stream_bus::answer(std::string_view to, std::string_view headers, std::string_view body) {
  if (held_ != nullptr)
    held_->add({output_kind::answer, to, {}, {}, headers, body}, turns_.home().buffers());
  else send(compose(to, headers, body), nullptr);
}

bool stream_bus::deliver(const delivery& what, client_id consumer, haste hurry,
                         routing::producer& held_back) {
  const held_message m{output_kind::delivery, what.to,   what.reply, what.subject,
                       what.headers,          what.body, consumer,   hurry};
  if (held_ == nullptr) return send_delivery(m, &held_back);
  held_->add(m, turns_.home().buffers()); // the consumer has checked the interest
  return true;
}

bool stream_bus::send_delivery(const held_message& what, routing::producer* held_back) {
  routing::message m = compose(what.to, what.headers, what.body);
  m.reply = what.reply;
  m.stream_subject = what.subject;
  m.producer.id = what.sender;
  m.hurry = what.hurry;
  m.owner = what.owner;
  return send(m, held_back);
}

void bus_subscriptions::set(const std::set<std::string>& filters) {
  if (filters.empty() && subscriptions_.empty()) return;
  std::erase_if(subscriptions_, [&](const auto& one) {
    if (filters.contains(one.first)) return false;
    unsubscribe(*one.second);
    return true;
  });
  for (const std::string& filter : filters)
    subscribe(filter);
  watch_imports();
}

void bus_subscriptions::regroup(std::string_view queue, std::string_view import_queue) {
  const bool moves = queue != queue_ || (follows_imports_ && import_queue != import_queue_);
  import_queue_ = std::string(import_queue); // the argument may be a view of it
  if (!moves) return;
  std::set<std::string> filters;
  add_filters_to(filters);
  set({});
  queue_ = std::string(queue);
  set(filters);
}

void bus_subscriptions::set_one(const std::string& filter, bool is_wanted) {
  const bool was_empty = subscriptions_.empty();
  if (is_wanted) subscribe(filter);
  else if (const auto gone = subscriptions_.extract(filter)) unsubscribe(*gone.mapped());
  if (was_empty != subscriptions_.empty()) watch_imports();
}

void bus_subscriptions::subscribe(const std::string& filter) {
  const auto at = subscriptions_.lower_bound(filter);
  if (at != subscriptions_.end() && at->first == filter) return;
  routing::shard_actor& shard = bus_.shard();
  routing::subscription* sub = is_private_ ? shard.subscribe_private(this, filter, queue_, "js")
                                           : shard.subscribe(this, filter, queue_, "js");
  if (sub == nullptr) return;
  subscriptions_.emplace_hint(at, filter, sub);
  if (follows_imports_) follow_imports(filter, *sub);
}

void bus_subscriptions::unsubscribe(routing::subscription& sub) {
  shadows_.remove(sub);
  bus_.shard().unsubscribe(&sub);
}

void bus_subscriptions::watch_imports() {
  if (!follows_imports_) return;
  routing::shard_actor& shard = bus_.shard();
  if (subscriptions_.empty()) return shard.forget_links_watcher(this);
  shard.watch_links(this, [this] {
    for (const auto& [filter, sub] : subscriptions_)
      follow_imports(filter, *sub);
  });
}

void bus_subscriptions::set_imports(bool follows) {
  if (std::exchange(follows_imports_, follows) == follows) return;
  shadows_.clear();
  if (!follows) return bus_.shard().forget_links_watcher(this);
  for (const auto& [filter, sub] : subscriptions_)
    follow_imports(filter, *sub);
  watch_imports();
}

void bus_subscriptions::set_private(const std::set<std::string>& filters) {
  is_private_ = true;
  set_without_imports(filters);
}

void bus_subscriptions::follow_imports(const std::string& filter, routing::subscription& sub) {
  shadows_.remove(sub);
  shadows_.add({this, &bus_.shard(), bus_.reactor()}, sub, filter, import_queue_);
}

inline bool bus_subscriptions::hand_over(routing::subscription* sub, const routing::message& m) {
  if (bus_.is_sending() || (!is_private_ && mqtt::is_channel_subject(m.subject))) return false;
  if (m.trace != nullptr) [[unlikely]] {
    if (on_traced_) on_traced_(m);
    if (m.trace->only()) return true; // or the publisher would get "no responders"
  }
  if (sub != nullptr) ++sub->delivered;
  const busy_scope busy(actor_);
  actor_.count_messages(1, bus_.now());
  if (m.by_import && claimed_origin(m.headers())) [[unlikely]] {
    routing::message marked = m;
    const std::string payload =
        mark_claimed_origin(m.payload, marked.header_bytes, bus_.max_payload());
    marked.payload = payload;
    marked.owner = nullptr;
    on_message_(marked);
    return true;
  }
  on_message_(m);
  return true;
}

bool bus_subscriptions::deliver(routing::subscription& sub, const routing::message& m) {
  return hand_over(&sub, m);
}

bool bus_subscriptions::take(const routing::message& m) { return hand_over(nullptr, m); }

} // namespace troupe::jetstream
