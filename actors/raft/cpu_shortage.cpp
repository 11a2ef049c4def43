#include "actors/raft/cpu_shortage.hpp"

#include <cstdint>
#include <fstream>

#include "actors/reactor/machine_port.hpp"

namespace troupe::raft {

bool shortage_core::wants_sample(nanos now) {
  constexpr unsigned least_questions = 64;
  return ++questions_ >= least_questions && now - sampled_at_ >= std::chrono::milliseconds{20};
}

void shortage_core::on_sample(nanos waited, nanos now) {
  // It lasts, since the savings shorten the waits.
  if ((waited - waited_) * 10 >= now - sampled_at_)
    short_until_ = now + std::chrono::milliseconds{500};
  waited_ = waited;
  sampled_at_ = now;
  questions_ = 0;
}

bool is_short_of_cpu(std::chrono::nanoseconds now) {
  // A simulated machine is short half of the time.
  if (machine_port::current != nullptr) return now / std::chrono::milliseconds{700} % 2 == 1;
  thread_local shortage_core core;
  if (core.wants_sample(now)) {
    std::int64_t ran = 0, waited = 0;
    std::ifstream{"/proc/thread-self/schedstat"} >> ran >> waited;
    core.on_sample(std::chrono::nanoseconds{waited}, now);
  }
  return core.is_short(now);
}

} // namespace troupe::raft
