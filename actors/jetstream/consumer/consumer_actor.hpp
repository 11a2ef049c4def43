// Carries one consumer: its subscriptions, its timer and the back-pressure of its readers.
//
// Pinned to its stream's reactor, where the supervisor calls it directly. It touches nothing after
// stop(), since the core and the stream may end before its exit message arrives.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <string>

#include "actors/jetstream/consumer/consumer_core.hpp"
#include "actors/jetstream/consumer/read_turns.hpp"
#include "actors/jetstream/consumer/waiting_acks.hpp"
#include "actors/jetstream/consumer/worker_pacing.hpp"
#include "actors/jetstream/stream/stream_bus.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "protocol/jetstream/repeated_requests.hpp"

namespace troupe {
class client_hub;
}

namespace troupe::jetstream {

struct message_was_read {};

using consumer_handle = caf::typed_actor<
    // The message that the consumer waits for is in the system's memory.
    caf::reacts_to<message_was_read>>;

class consumer_actor;

/// Shared by the consumers of a stream.
struct consumer_tools {
  stream_bus& bus;
  client_hub& hub;
  consumer_settings settings;
  /// Asks for a call of run().
  std::function<void(consumer_actor&)> schedule;
  /// Answers a double ack after the commit.
  std::function<void(std::string_view reply)> confirm;
};

class consumer_actor final : public pinned<consumer_handle::base>,
                             private delivery_sink,
                             private routing::producer,
                             private link_waiter {
public:
  consumer_actor(caf::actor_config& cfg, const consumer_tools* tools, consumer_core* core,
                 client_id id);

  const char* name() const override { return "consumer"; }
  std::string fault_label() const;
  void describe_load(observe::actor_facts& facts) override;
  void inject_failure() { fail(std::make_exception_ptr(injected_failure())); }
  consumer_core& core() const { return *core_; }

  const bus_subscriptions& subscriptions() const { return subscriptions_; }
  bool has_waiting_acks() const { return !waiting_acks_.empty(); }
  void start();
  /// Its subscriptions, and the interest in its deliver subject.
  void follow_config();
  /// Subscribes in the queue groups that the bus names now.
  void subscribe();
  /// Takes an ack or a pull, also within a match. An exception fails the consumer, not the sender.
  void take(const routing::message& m);
  /// Hands out the acks that wait for a read, except the repeated ones, which need their fences.
  void give_back_acks(const std::function<void(const waiting_acks::ack&)>& take);
  void resume_pull(std::string_view reply, const pull_rest& rest);
  /// Takes an ack that a worker's server has repeated; see `consumer_core::on_repeated_ack`.
  void take_repeated_ack(const repeated_request& ack, std::int64_t sent_at);
  /// One slice of deliveries, outside of any match.
  delivery_step run(std::int64_t& budget, std::int64_t now);
  /// It delivers nothing until each hold has been released.
  void hold() { ++holds_; }
  void release();
  void stop();

  bool is_scheduled = false, awaits_commit = false; // in the supervisor's lists

protected:
  behavior_type make_behavior() override;

private:
  void end_announcement();
  void report_letters(const letter_trouble& trouble) const;
  /// The next `run` throws it, so that the supervisor restarts the consumer.
  void fail(std::exception_ptr why);
  void on_message(const routing::message& m);
  void on_ack(const routing::message& m, std::string_view body, std::int64_t now);
  void wait_for_read(waiting_acks::ack one);
  /// False: it has to wait for its message.
  bool take_ack(std::string_view subject, std::string_view reply, std::string_view body,
                ack_path path, const worker_ptr& worker, std::int64_t now);
  void report_dropped(std::uint64_t acks, std::string_view when) const;
  delivery_step deliver_slice(std::int64_t& budget, std::int64_t now);
  worker_ptr worker_of(std::uint64_t connection);
  client_id producer_id(std::size_t worker) const;
  void add_producer(std::size_t worker);
  void wake();

  bool send(const delivery& what) override;
  routing::requester_text describe_requester(const routing::requester_view&) const override {
    return {};
  }
  void pause_for_link(reactor_index target) override;
  void link_opened(reactor_index target) override;

  enum class scope_verdict : std::uint8_t { none, admitted, refused };
  static constexpr std::size_t max_admitted_header_bytes = 4096;
  scope_verdict judge_scope(std::string_view headers);

  const consumer_tools& tools_;
  consumer_core* core_; // nullptr after stop()
  client_id id_;
  bus_subscriptions subscriptions_;
  std::unique_ptr<bus_subscriptions> announced_; // see `stream_bus::present_consumer_queue`
  alarm_timer alarm_;
  worker_pacing workers_;
  waiting_acks waiting_acks_;
  read_turns reads_;
  asset_metadata options_;       // those in force
  std::string admitted_headers_; // the latest with a scope, which a client repeats in each ack
  std::exception_ptr failure_;
  std::uint64_t interest_watch_ = 0;
  std::uint64_t full_links_ = 0; // by reactor
  unsigned holds_ = 0;
};

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::message_was_read)
