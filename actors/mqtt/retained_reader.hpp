// Fetches the retained messages of new subscriptions, a page at a time and as fast as the client
// takes them. New messages wait behind the last page, so no retained one follows a newer value.
// Without an answer it is *late*: new messages flow until a page comes, which it then asks for
// anew.
//
// Pure, over the session's port and its channel. It exists only while it has work.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/mqtt/delivery_core.hpp"
#include "actors/mqtt/retained/retained_page.hpp"

namespace troupe::mqtt {

class retained_reader {
public:
  /// `last_request`: counts the connection's requests, so that no late page is taken for a new one.
  retained_reader(const session_context& context, const subscription_set& subscriptions,
                  delivery_core& deliveries, uint32_t& last_request)
      : context_(context), subscriptions_(subscriptions), deliveries_(deliveries),
        last_request_(last_request) {}

  /// The filters of one SUBSCRIBE. They wait for `on_subscribed`.
  void add(const std::vector<std::string>& subjects);
  /// The oldest SUBSCRIBE that waited is in force.
  void on_subscribed() { ++subscribed_; }
  /// The client retains something on that subject. False: its earlier SUBSCRIBE has to read the old
  /// value first. If that takes long, the write passes, and the pages leave its topic out.
  bool admits_write(std::string_view subject, nanos now);
  void on_page(parcel in, nanos now);
  void on_kept(bool is_stored, nanos now);
  void advance(nanos now);

  nanos deadline() const { return due_; }
  bool is_done() const { return is_done_; }
  /// The store keeps retained messages of the session, and does not send them.
  bool is_stuck() const { return is_stuck_; }
  bool is_full() const { return bytes_ > most_bytes; }

private:
  static constexpr size_t most_bytes = size_t{16} << 20;

  struct job {
    std::string subject;
    uint64_t packet = 0;
    bool is_at_parent = false; // `a/#` begins with `a`
  };

  struct kept_item {
    std::string subject, headers, body;
    uint32_t subscription_id = 0;
  };

  void wait_for_page(nanos now);
  void deliver(const subscription& to, const retained_item& item, nanos now);
  void ask(nanos now);
  void end_job();

  const session_context& context_;
  const subscription_set& subscriptions_;
  delivery_core& deliveries_;
  uint32_t& last_request_;
  std::deque<job> jobs_;
  std::list<kept_item> kept_;                            // that the store has yet to confirm
  std::string from_;                                     // of the first job's next page
  std::map<std::string, uint64_t, std::less<>> written_; // with the last packet before that
  parcel_joiner joiner_;
  uint64_t packets_ = 0, subscribed_ = 0;
  size_t bytes_ = 0, written_bytes_ = 0;
  nanos added_at_{};
  nanos due_ = nanos::max();
  nanos waits_since_ = nanos::max(); // for JetStream
  int patiences_ = 1;                // grows, so that slow pages arrive in time at last
  bool is_asking_ = false, is_done_ = false, is_late_ = false, is_stuck_ = false;
};

} // namespace troupe::mqtt
