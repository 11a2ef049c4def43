// Fetches the retained messages of new subscriptions, a page at a time and as fast as the client
// takes them. New messages wait behind the last page, so no retained one follows a newer value.
//
// Pure, over the session's port and its channel. It exists only while it has work.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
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
  void on_page(parcel in, nanos now);
  void advance(nanos now);

  nanos deadline() const { return due_; }
  bool is_done() const { return is_done_; }
  bool is_full() const { return bytes_ > size_t{16} << 20; }

private:
  struct job {
    std::string subject;
    uint64_t packet = 0;
    bool is_at_parent = false; // `a/#` begins with `a`
  };

  void deliver(const subscription& to, const retained_item& item, nanos now);
  void ask(nanos now);
  void end_job();

  const session_context& context_;
  const subscription_set& subscriptions_;
  delivery_core& deliveries_;
  uint32_t& last_request_;
  std::deque<job> jobs_;
  std::string from_; // of the first job's next page
  parcel_joiner joiner_;
  uint64_t packets_ = 0, subscribed_ = 0;
  size_t bytes_ = 0;
  nanos due_ = nanos::max();
  nanos waits_since_ = nanos::max(); // for JetStream
  bool is_asking_ = false, is_done_ = false;
};

} // namespace troupe::mqtt
