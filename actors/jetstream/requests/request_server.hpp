// Works off the API requests and the direct gets that wait at a stream, a slice of each kind per
// turn. Each kind keeps its order. One overtakes the other, so that a long search for a new
// consumer delays no get, but gets keep their order with purges and deletions. A request that needs
// the cold store is set aside meanwhile, and then joins its queue anew. Part of the stream's actor.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/consumer/consumer_api.hpp"
#include "actors/jetstream/consumer/consumer_keeper.hpp"
#include "actors/jetstream/requests/request_queue.hpp"
#include "actors/jetstream/stream/stream_bus.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"

namespace troupe::jetstream {

class request_server final : public api_target, private answer_sink {
public:
  request_server(stream_setup& setup, stream_bus& bus, stream_turns& turns)
      : setup_(setup), bus_(bus), turns_(turns),
        cold_alarm_(turns.home(), [this] { end_late_waits(); }) {}

  void share_slices(std::shared_ptr<call_slices> slices) override { slices_ = std::move(slices); }

  // In the middle of a match.
  bool take_api_request(const api_request_ptr& request) override;
  void take_direct_get(const routing::message& m);

  request_step serve_some(stream_core& core, consumer_set& consumers, commit_log& commits,
                          std::int64_t now);
  /// A redrive may store messages, so the core has to know whether the disk is full.
  bool has_redrive() const { return redrives_ > 0; }
  /// On a follower, whose messages are all committed: the gets with numbers up to that one.
  request_step serve_gets(stream_core& core, commit_log& files, std::uint64_t up_to,
                          std::int64_t now);
  /// Not below the number of any get that waits; 0 if none does.
  std::uint64_t newest_get() const { return gets_.requests.empty() ? 0 : arrived_; }
  /// Publishes the waiting gets again, for another replica.
  void pass_gets_on();

  /// Responses about a consumer wait while the catalog lacks its change. nullptr ends that.
  void wait_for(const consumer_keeper* keeper) { keeper_ = keeper; }
  bool awaits_catalog() const { return !parked_.empty(); }
  const std::multiset<std::string>& parked_consumers() const { return parked_consumers_; }
  /// Stages those that the catalog has confirmed, and refuses the overdue ones. Returns when the
  /// next one is overdue.
  nanos release_parked();

  /// The stream cannot work.
  void refuse_all(const api_error& why);
  /// The stream ends: the manager answers the calls instead.
  void give_back_all(bool keeps_gets);

  // A leader's responses wait for its group, and are counted when they leave, in their order.
  // Without a group only audited ones are, since their commit may still fail.
  bool has_held_calls() const { return !held_calls_.empty() || !uncommitted_calls_.empty(); }
  /// The response `held` leaves for the subject `to`, as `sent`.
  void on_held_response(std::string_view to, std::string_view held, std::string_view sent);
  /// The stream is deleted, and its held responses are dropped. The name may have had a new stream
  /// before these calls came, so reads are routed again, and changes get 10008.
  void give_back_held();

private:
  struct lane {
    request_queue requests;
    std::optional<stream_seq> missing; // the first request waits until this read has been ordered
  };

  struct parked_response {
    api_request_ptr call;
    std::string consumer, headers, body;
    std::uint64_t change = 0; // the keeper's last one
    nanos deadline{};
  };

  struct cold_wait {
    stream_request request;
    api_request_ptr origin; // null for a direct get
    consumer_progress progress;
    stream_seq missing{};
    nanos deadline{};
    std::shared_ptr<const void> ticket = std::make_shared<char>(); // its read is wanted
  };

  /// Takes the content of the lane's first request, which the caller pops.
  void set_aside(lane& from, stream_seq missing);
  void end_wait(std::uint64_t number, bool has_worked);
  void end_late_waits();
  void end_all_waits();
  /// Counts a request that has joined calls_.
  void note_call(const stream_request& added, const api_request_ptr& origin);
  /// The response to the first one of calls_. False: it need not wait for the catalog.
  bool park(const consumer_answer& said);
  /// Stages the first response, or 10008 in its place.
  void unpark(bool is_kept);
  /// Nothing if there is no room.
  stream_request* add(lane& to, std::size_t bytes);
  /// Counts the response, now or when it leaves.
  void note_response(const api_request_ptr& call, std::string_view body, bool is_held = true);
  /// The first one of calls_.
  void refuse_call(const api_error& why);
  /// False if requests are left.
  template <class F>
  bool serve_lane(lane& from, const stream_core& core, std::uint64_t up_to, F serve_one);
  bool is_held_up(const lane& one);
  /// True if a STREAM.INFO has to wait for the time of message `fetched_first_`. Only once per
  /// call, since the front may keep moving, and once per message, since it may be unreadable.
  bool awaits_first_time(const stream_request& request);
  request_step serve_first(stream_core& core, consumer_set& consumers, std::int64_t now);
  request_step answer_redrive(stream_core& core, consumer_set& consumers, std::int64_t now);
  /// The response to STREAM.LEADER.STEPDOWN or CONSUMER.LEADER.STEPDOWN.
  std::string step_down(const stream_request& request, consumer_set& consumers) const;
  void answer(std::string_view headers, std::string_view body, stream_seq depends_on) override;
  /// Later gets need not wait for this request any more.
  void end_removal(const stream_request& request);
  void pop(lane& from);

  stream_setup& setup_;
  stream_bus& bus_;
  stream_turns& turns_;
  lane gets_, calls_;
  std::deque<api_request_ptr> origins_; // one for each of calls_
  std::deque<std::uint64_t> removals_;  // the numbers of its purges and deletions
  consumer_progress progress_;          // of its first one
  std::deque<api_request_ptr> held_calls_;
  /// By reply subject and hash of the response: those for consumers wait longer than the others.
  std::multimap<std::pair<std::string, std::size_t>, api_request_ptr> uncommitted_calls_;
  const consumer_keeper* keeper_ = nullptr;
  std::list<parked_response> parked_; // their bodies count in `waiting_bytes_`
  std::multiset<std::string> parked_consumers_;
  std::map<std::uint64_t, cold_wait> cold_waits_;        // by their numbers
  std::map<std::uint64_t, consumer_progress> returning_; // of those calls_ that have waited so
  alarm_timer cold_alarm_;
  std::uint64_t arrived_ = 0;
  std::size_t waiting_bytes_ = 0;
  std::size_t redrives_ = 0; // among calls_
  stream_seq fetched_first_{};
  std::uint64_t fetching_info_ = 0; // the number of the last STREAM.INFO that had its chance
  std::shared_ptr<call_slices> slices_;
  call_slices::admission admitted_;
  // During serve_some().
  commit_log* commits_ = nullptr;
  lane* serving_ = nullptr;
  const storage::stream_store* store_ = nullptr;
  bool confirms_gets_ = false;
  bool is_spoiled_ = false; // a replica has met damage: the request is left to another one
  std::int64_t left_ = 0;   // of the slice
};

} // namespace troupe::jetstream
