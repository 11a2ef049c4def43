// Carries a shard's `recent_requests`, and repeats those of a stream whenever one of its leaders
// subscribes to the repeat subject or leaves it. The end of a deposed leader counts too, since it
// may have taken requests after its successor's start.
//
// Part of `shard_actor`, from the first ack or pull that a replicated stream may want.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "actors/reactor/timer_wheel.hpp"
#include "actors/routing/message.hpp"
#include "actors/routing/recent_requests.hpp"

namespace troupe::routing {

class shard_actor;

class request_repeater {
public:
  explicit request_repeater(shard_actor& shard);

  /// Keeps `m` if it is an ack or a pull for a replicated stream, whose match is `r`. Leaves that
  /// result valid.
  static void on_publish(shard_actor& shard, const message& m, const match_result& r);
  /// Notes that the interest of a repeat group in `subject` has changed.
  void on_interest(std::string_view subject);
  void at_turn_end();

private:
  void repeat(const std::string& subject);
  void on_timer(nanos now);

  shard_actor& shard_;
  recent_requests requests_;
  std::set<std::string> due_; // repeat subjects, at the end of this turn
  timer timer_;
};

} // namespace troupe::routing
