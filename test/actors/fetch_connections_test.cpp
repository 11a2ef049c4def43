#include "actors/fetch/kept_connections.hpp"

#include <chrono>
#include <thread>

#include "actors/reactor/reactor.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

curl_multi new_connection() { return curl_multi(curl_multi_init()); }

} // namespace

TEST_CASE("kept connections: two stay for the next requests, none for longer than its time",
          "[fetch]") {
  kept_connections kept(1h); // its end waits for no connection's time
  CHECK_FALSE(kept.take());
  for (int i = 0; i < 3; ++i)
    kept.keep(new_connection());
  CHECK(kept.take());
  CHECK(kept.take());
  CHECK_FALSE(kept.take());
  kept.keep(new_connection());

  kept_connections brief(0ms);
  brief.keep(new_connection());
  while (curl_multi one = brief.take()) {
    brief.keep(std::move(one));
    timed_task::start_due(steady_now());
    std::this_thread::yield();
  }
}
