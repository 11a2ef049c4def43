// One stream: takes in what is published on its subjects, has it written, confirms it, and answers
// requests about itself.
//
// Place in the flow: the shard delivers a message into the middle of a match; stream_core checks it
// and the store encodes it there. At the end of the turn the commit thread gets one job with all of
// them, and when it is done the PubAcks go out in the order of the messages.
//
// Lives on a reactor chosen by the hash of account and name. Supervised by the manager.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/fetch/wait_pool.hpp"
#include "actors/jetstream/commit_thread.hpp"
#include "actors/jetstream/held_answers.hpp"
#include "actors/jetstream/manager_link.hpp"
#include "actors/jetstream/request_queue.hpp"
#include "actors/jetstream/stream_core.hpp"
#include "actors/jetstream/stream_intake.hpp"
#include "actors/jetstream/stream_requests.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/routing/account.hpp"
#include "actors/session/client_hub.hpp"

namespace troupe::jetstream {

/// What all streams of the node use.
struct stream_tools {
  commit_thread* commits = nullptr;
  wait_pool* readers = nullptr;             // for what only the disk has
  std::vector<client_hub*> hubs;            // by reactor; they can hold publishers back
  std::chrono::nanoseconds sync_interval{}; // zero: each message is durable before its PubAck
  std::uint64_t most_waiting_messages = 100'000;
  std::uint64_t most_waiting_bytes = 128 << 20;
};

struct stream_parts {
  std::shared_ptr<const stream_tools> tools;
  routing::account_ptr account;
  std::shared_ptr<manager_link> manager;
  std::shared_ptr<storage::file_system> files; // of the store, which must not outlive it
  std::unique_ptr<stream_core> core;
  stream_facts facts;
  client_id id{}; // in monitoring
  /// Opens the store again from the disk, after a failure. Waits; nullptr for streams in memory.
  std::function<result<opened_store>()> reopen;
};

/// A job of the commit thread has ended.
struct job_done {
  std::shared_ptr<storage::write_job> job;
  result<void> how;
};
using job_done_ptr = std::shared_ptr<const job_done>;
/// Requests wait that can go on now.
struct requests_wait {};
/// The blocking work of the intake has run.
struct intake_unblocked {};
/// The store was opened anew.
using store_reopened_ptr = std::shared_ptr<result<opened_store>>;
struct change_stream {
  stream_config config;
};
using change_stream_ptr = std::shared_ptr<const change_stream>;
struct describe_stream {};
/// Takes up its work; answered when publishers on all reactors know it.
struct open_stream {};
using stream_info_ptr = std::shared_ptr<const stream_info>;
/// Takes no more messages, writes what it has, and ends.
struct finish_stream {
  bool deleted = false;
};

using stream_handle =
    caf::typed_actor<caf::reacts_to<job_done_ptr>, caf::reacts_to<requests_wait>,
                     caf::reacts_to<intake_unblocked>, caf::reacts_to<store_reopened_ptr>,
                     // Answered when publishers on all reactors see the change.
                     caf::replies_to<change_stream_ptr>::with<stream_info_ptr>,
                     caf::replies_to<describe_stream>::with<stream_info_ptr>,
                     caf::replies_to<open_stream>::with<stream_info_ptr>,
                     caf::replies_to<finish_stream>::with<caf::unit_t>>;

class stream_actor final : public pinned<stream_handle::base>,
                           public routing::subscriber,
                           public turn_hook,
                           public api_target,
                           private answer_sink {
public:
  stream_actor(caf::actor_config& cfg, stream_parts parts);

  const char* name() const override { return "stream"; }

  /// Subscribes. On its reactor, or before anybody drives that.
  void open();

  // subscriber
  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription&) override {}
  client_id id() const override { return parts_.id; }
  connection_kind kind() const override { return connection_kind::jetstream; }
  // api_target
  bool take_api_request(const api_request_ptr& asked) override;
  // turn_hook
  void at_turn_end() override;

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  /// Calls what has to wait until this turn's interest has left for the other reactors.
  struct after_turn final : turn_hook {
    std::vector<std::function<void()>> calls;
    caf::strong_actor_ptr keeps;
    void at_turn_end() override;
  };
  void subscribe_subjects();
  void subscribe_requests();
  void unsubscribe(std::vector<routing::subscription*>& subs);
  void take_message(const routing::message& m);
  bool take_request(std::string_view subject, const routing::message& m);
  void work_at_turn_end();
  void work_off_requests();
  void read_elsewhere(stream_seq seq);
  void write();
  void on_done(const job_done& what);
  void on_failure(const error& why);
  void reopen_elsewhere();
  void on_reopened(result<opened_store>& what);
  void send_answers(const held_answers& answers, const api_error* failure);
  void publish(std::string_view to, std::string_view headers, std::string_view body);
  void hold_publisher(const routing::producer_ref& who);
  void release_publishers();
  void advance_intake();
  void arm_due_timer();
  static void due_timer_fired(void* self, nanos now);
  void on_timer(nanos now);
  static void timer_fired(void* self, nanos now);
  bool is_in_memory() const { return parts_.core->config().storage == storage_type::memory; }
  std::string label() const;
  stream_info_ptr describe() const;
  /// Calls `then` once publishers on all reactors know this stream's subjects.
  void once_known(std::function<void()> then);
  void finish_if_done();

  // answer_sink, for the request in front.
  void answer(std::string_view headers, std::string_view body, stream_seq depends_on) override;

  stream_parts parts_;
  stream_intake intake_;
  std::vector<routing::subscription*> subjects_, requests_here_;
  caf::strong_actor_ptr until_turn_end_; // the reactor knows hooks by their address
  after_turn after_turn_;

  answers_by_job answers_;
  stream_seq committed_{};
  std::uint64_t waiting_messages_ = 0; // taken and not committed
  std::shared_ptr<write_lane> lane_;
  bool broken_ = false; // the store is being opened anew, or cannot be
  std::string broken_why_;

  request_queue requests_;
  std::deque<api_request_ptr> asked_; // beside requests_; nullptr for direct gets
  bool reading_ = false;              // the request in front waits for another thread
  std::vector<routing::producer_ref> held_;
  timer timer_; // lets the store rest, or opens it again
  timer due_timer_;
  std::int64_t armed_for_ = never_due; // of due_timer_, since 1970
  bool intake_blocked_ = false;
  nanos last_write_{}, last_sync_{};
  bool rested_ = true;
  std::optional<caf::typed_response_promise<caf::unit_t>> finishing_;
};

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::job_done_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::requests_wait)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::store_reopened_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::change_stream_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::describe_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::open_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::stream_info_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::intake_unblocked)
