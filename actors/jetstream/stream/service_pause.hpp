// Keeps the clients of a stream waiting while the stream changes its role, when it gains or loses
// its group. It stands in for the consumers, and queues their acks and pulls. The inlet stays
// subscribed, and puts its publishes here.
//
// Part of `stream_service`.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "actors/jetstream/consumer/consumer_supervisor.hpp"
#include "actors/jetstream/stream/held_publishers.hpp"
#include "actors/jetstream/stream/stream_intake.hpp"

namespace troupe::jetstream {

class service_pause {
public:
  /// Longer than a stream needs to open its files. It only ends the clients' wait.
  static constexpr std::chrono::seconds max_duration{30};

  service_pause(const stream_setup& setup, stream_bus& bus);
  ~service_pause();
  service_pause(const service_pause&) = delete;
  service_pause& operator=(const service_pause&) = delete;

  /// Takes over from the intake and the consumers, just before they stop.
  void begin(stream_intake& intake, const consumer_supervisor& consumers);
  bool has_begun() const { return ends_at_ != nanos::max(); }
  nanos ends_at() const { return ends_at_; }
  /// Queues a publish or a probe, within a match.
  void take_publish(const routing::message& m, const publish_stamp& stamp);
  /// Keeps the requests that wait at the consumers, before those are unloaded.
  void keep_pulls(std::vector<carried_pull> pulls);

  /// Gives the new consumers the waiting pulls, and then the messages that have come for them.
  void resume_consumers(const std::function<consumer_actor*(std::string_view name)>& find);
  void
  replay_publishes(const std::function<void(const routing::message&, const publish_stamp&)>& take);
  /// Tells the waiting clients that the stream does not go on here.
  void give_up();

private:
  struct waiting_message {
    std::string consumer; // empty for a publish
    std::string subject, reply, payload;
    std::int32_t header_bytes = -1;
    routing::producer_ref producer;
    publish_stamp stamp{};

    routing::message view() const;
  };

  void take(std::string_view consumer, const routing::message& m, const publish_stamp& stamp);
  void refuse(const waiting_message& m);
  void end_pull(const carried_pull& pull);
  void unsubscribe();
  void report_drops();

  const stream_setup& setup_;
  stream_bus& bus_;
  std::map<std::string, bus_subscriptions> stand_ins_; // by consumer
  std::list<waiting_message> publishes_, for_consumers_;
  std::vector<carried_pull> pulls_;
  held_publishers held_;
  std::size_t publish_bytes_ = 0, consumer_bytes_ = 0;
  std::uint64_t dropped_publishes_ = 0;
  std::map<std::string, std::uint64_t> dropped_acks_; // by consumer
  nanos ends_at_ = nanos::max(), pulls_kept_at_{};
};

} // namespace troupe::jetstream
