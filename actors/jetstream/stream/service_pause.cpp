#include "actors/jetstream/stream/service_pause.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/observe/dropped_acks.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/units.hpp"

namespace troupe::jetstream {
namespace {

/// Each bound holds for the publishes and for the consumers' messages apart.
constexpr std::size_t pause_holds_from_bytes = 4 << 20, max_paused_bytes = 16 << 20;

} // namespace

routing::message service_pause::waiting_message::view() const {
  routing::message m;
  m.subject = subject;
  m.reply = reply;
  m.payload = payload;
  m.header_bytes = header_bytes;
  m.producer = producer;
  return m;
}

service_pause::service_pause(const stream_setup& setup, stream_bus& bus)
    : setup_(setup), bus_(bus), held_(*setup.tools->hubs.at(bus.reactor())) {}

service_pause::~service_pause() {
  unsubscribe();
  held_.release();
}

void service_pause::unsubscribe() {
  for (auto& [name, stand_in] : stand_ins_)
    stand_in.set({});
  stand_ins_.clear();
}

void service_pause::begin(stream_intake& intake, const consumer_supervisor& consumers) {
  ends_at_ = bus_.now() + max_duration;
  const routing::producer_ref unknown{bus_.reactor(), client_id{routing::remote_producer}};
  intake.give_back_waiting([&](const published_message& m) {
    const auto header_bytes = m.headers.empty() ? -1 : static_cast<std::int32_t>(m.headers.size());
    publishes_.push_back({{},
                          std::string(m.subject),
                          std::string(m.reply),
                          std::string(m.headers).append(m.body),
                          header_bytes,
                          unknown});
  });
  consumers.for_each([&](consumer_actor& one) {
    const std::string& name = one.core().name();
    std::set<std::string> filters;
    one.subscriptions().add_filters_to(filters);
    const auto keep = [this, name](const routing::message& m) { take(name, m, {}); };
    stand_ins_.try_emplace(name, bus_, keep, bus_.present_consumer_queue())
        .first->second.set(filters);
    one.give_back_acks([&](const waiting_acks::ack& ack) {
      for_consumers_.push_back({name, ack.subject, ack.reply, ack.body, -1, unknown});
    });
  });
}

void service_pause::take_publish(const routing::message& m, const publish_stamp& stamp) {
  if (publish_bytes_ > pause_holds_from_bytes) held_.hold(m.producer);
  take({}, m, stamp);
}

void service_pause::take(std::string_view consumer, const routing::message& m,
                         const publish_stamp& stamp) {
  waiting_message copy{std::string(consumer),
                       std::string(consumer.empty() ? m.shown_subject() : m.subject),
                       std::string(m.reply),
                       std::string(m.payload),
                       m.header_bytes,
                       m.producer,
                       stamp};
  std::size_t& bytes = consumer.empty() ? publish_bytes_ : consumer_bytes_;
  if (bytes > max_paused_bytes) return refuse(copy);
  bytes += sizeof copy + consumer.size() + copy.subject.size() + m.reply.size() + m.payload.size();
  (consumer.empty() ? publishes_ : for_consumers_).push_back(std::move(copy));
}

void service_pause::keep_pulls(std::vector<carried_pull> pulls) {
  pulls_ = std::move(pulls);
  pulls_kept_at_ = bus_.now();
}

void service_pause::resume_consumers(
    const std::function<consumer_actor*(std::string_view name)>& find) {
  unsubscribe();
  for (carried_pull& one : std::exchange(pulls_, {})) {
    nanos& expires = one.rest.left.expires;
    if (expires != nanos{}) expires = std::max(expires - (bus_.now() - pulls_kept_at_), nanos{1});
    if (consumer_actor* consumer = find(one.consumer)) consumer->resume_pull(one.reply, one.rest);
    else end_pull(one);
  }
  for (const waiting_message& m : std::exchange(for_consumers_, {})) {
    if (consumer_actor* consumer = find(m.consumer)) consumer->take(m.view());
    else refuse(m);
  }
}

void service_pause::replay_publishes(
    const std::function<void(const routing::message&, const publish_stamp&)>& take) {
  for (const waiting_message& m : std::exchange(publishes_, {}))
    take(m.view(), m.stamp);
  report_drops();
}

void service_pause::give_up() {
  unsubscribe();
  for (const carried_pull& one : std::exchange(pulls_, {}))
    end_pull(one);
  publishes_.splice(publishes_.end(), for_consumers_);
  for (const waiting_message& m : std::exchange(publishes_, {}))
    refuse(m);
  report_drops();
}

void service_pause::end_pull(const carried_pull& pull) {
  bus_.post({pull.reply, final_status(pull.rest.left, pull_statuses::leadership_change)});
}

void service_pause::refuse(const waiting_message& m) {
  if (m.stamp.number != 0) return; // its sender repeats it
  if (m.consumer.empty()) ++dropped_publishes_;
  else if (m.subject.starts_with("$JS.ACK.")) ++dropped_acks_[m.consumer];
  if (!m.reply.empty()) bus_.post_no_responders(m.reply);
}

void service_pause::report_drops() {
  std::uint64_t acks = 0;
  for (const auto& [consumer, count] : std::exchange(dropped_acks_, {})) {
    observe::record_dropped_acks(bus_.account_name(), setup_.config.name, consumer, count);
    acks += count;
  }
  if (acks + dropped_publishes_ == 0) return;
  const std::string text = std::format(
      "{} has dropped {} and {} during a change of its replicas", label_of(setup_),
      observe::format_count(dropped_publishes_, "message"), observe::format_count(acks, "ack"));
  log::warn("{}", text);
  if (dropped_publishes_ == 0) return;
  observe::incident event;
  event.kind = observe::incident_kind::publishes_dropped;
  event.account = bus_.account_name();
  event.detail = text;
  event.count = std::exchange(dropped_publishes_, 0);
  observe::record_incident(std::move(event));
}

} // namespace troupe::jetstream
