// How much of their reactor the consumers of a stream get, so that they cannot starve publishers.
//
// Usually that is a budget in each turn and all the time that publishers leave. During a flood that
// many consumers want, far more than a reactor can deliver, they fall behind in any case: then they
// pause between turns, and leave the processors to the publishers.
//
// Pure; times are those of the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "actors/jetstream/consumer/consumer_core.hpp"

namespace troupe::jetstream {

struct delivery_load {
  std::uint64_t appended = 0; // messages, ever
  std::uint64_t wanted = 0;   // the same, each once for every consumer that takes it
  std::uint64_t uncommitted = 0;
  std::size_t ready = 0; // consumers that have work
};

class delivery_share {
public:
  using nanos = std::chrono::nanoseconds;

  /// For all consumers in one turn; 0 before resumes_at().
  std::int64_t budget(const delivery_load& load, nanos now) {
    if (now - sampled_at_ >= sample) judge(load, now);
    if (is_overloaded_ && now < resumes_at_) return 0;
    const bool is_contended = load.uncommitted > busy_messages && load.ready > few_consumers;
    return is_overloaded_ || is_contended ? turn_budget / 4 : turn_budget;
  }

  void delivered(nanos from, nanos until) {
    // A timer may have rung up to a tick late.
    resumes_at_ = std::max(resumes_at_, from - tick) + (until - from) * parts_of_time;
    resumes_at_ = is_overloaded_ ? std::min(resumes_at_, until + longest_pause) : until;
  }

  nanos resumes_at() const { return resumes_at_; }

private:
  static constexpr std::int64_t turn_budget = 1024 * consumer_core::cost_of_message;
  static constexpr std::size_t few_consumers = 4, busy_messages = 256;
  static constexpr std::uint64_t flood_per_ms = 50, hopeless_per_ms = 8000;
  static constexpr int parts_of_time = 8; // one is theirs; sending comes on top
  static constexpr std::chrono::milliseconds tick{1}, longest_pause{5}, sample{20};

  void judge(const delivery_load& load, nanos now) {
    const auto ms = static_cast<std::uint64_t>((now - sampled_at_) / tick);
    const std::uint64_t appended = load.appended - before_.appended;
    // Consumers without work want nothing now.
    const std::uint64_t wanted = std::min(load.wanted - before_.wanted, appended * load.ready);
    is_overloaded_ =
        load.ready > few_consumers && appended > flood_per_ms * ms && wanted > hopeless_per_ms * ms;
    before_ = load;
    sampled_at_ = now;
  }

  delivery_load before_;
  nanos sampled_at_{}, resumes_at_{};
  bool is_overloaded_ = false;
};

} // namespace troupe::jetstream
