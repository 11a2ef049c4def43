// Pull requests on their way from one actor of a stream to the next.
#include "actors/jetstream/consumer/pull_queue.hpp"

#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

struct exported_pulls final : stream_port {
  static constexpr std::int64_t second = 1'000'000'000;

  bool has_interest(std::string_view subject) const override { return subject != gone; }
  void post(notice what) override { statuses += what.to + what.headers; }

  void pull(std::string_view reply, std::int64_t batch, int served, int heartbeat = 15) {
    pull_request request;
    request.batch = batch;
    request.idle_heartbeat = std::chrono::seconds(heartbeat);
    queue->add(reply, request, nullptr, now);
    for (int i = 0; i < served; ++i) {
      REQUIRE(queue->pick({}, now) != nullptr);
      queue->served(1, now);
    }
  }
  /// Returns the statuses of the next actor.
  std::string scale(bool has_limits = false) {
    const auto all = queue->export_requests(has_limits, now);
    queue = std::make_unique<pull_queue>(*this);
    for (const auto& [reply, rest] : all)
      queue->resume(reply, rest, nullptr, now);
    return std::exchange(statuses, {});
  }
  static std::string timeout(std::int64_t batch) {
    return "a" + status_headers(pull_statuses::request_timeout, batch, 0);
  }

  std::unique_ptr<pull_queue> queue = std::make_unique<pull_queue>(*this);
  std::string gone, statuses;
  std::int64_t now = second;
};

} // namespace

TEST_CASE("pull queue: a busy inbox gets a timeout for its largest request at each scaling") {
  exported_pulls f;
  f.pull("a", 9, 9);
  f.pull("a", 3, 1);
  CHECK(f.scale() == exported_pulls::timeout(9));
  CHECK(f.queue->empty());
  CHECK(f.scale(true) == exported_pulls::timeout(4) + exported_pulls::timeout(5));
}

TEST_CASE("pull queue: a timeout covers all waiting requests of its inbox") {
  exported_pulls f;
  f.pull("a", 5, 1);
  f.pull("a", 5, 0);
  CHECK(f.scale() == exported_pulls::timeout(9));
}

TEST_CASE("pull queue: quiet requests and those without heartbeats outlast a scaling") {
  exported_pulls f;
  f.pull("a", 5, 1, 0);
  CHECK(f.scale().empty());
  f.pull("b", 5, 2);
  f.now += 2 * exported_pulls::second;
  CHECK(f.scale().empty());
  CHECK(f.queue->demand(100) == 7);
}

TEST_CASE("pull queue: finished fetches leave room for a consume") {
  exported_pulls f;
  for (int i = 0; i < 3000; ++i, f.now += exported_pulls::second)
    f.pull(std::to_string(i), 1, 1);
  f.gone = "2999";
  f.pull("a", 1, 1);
  CHECK(f.scale() == exported_pulls::timeout(1));
}

} // namespace troupe::jetstream
