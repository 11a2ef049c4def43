#include "http/endpoints/historyz.hpp"
#include "test/catch.hpp"

namespace troupe::http::history_test {
namespace {

using namespace std::chrono_literals;

constexpr observe::wall_time morning{500'000h};

/// Consumers "0", "1" ... of the stream S with these backlogs.
observe::jetstream_snapshot with_backlogs(const std::vector<std::uint64_t>& sizes) {
  observe::jetstream_snapshot all;
  all.accounts.emplace_back().name = "A";
  observe::stream_snapshot& stream = all.accounts[0].streams.emplace_back();
  stream.info.config.name = "S";
  for (const std::uint64_t size : sizes) {
    consumer_info& one = stream.consumers.emplace_back();
    one.stream_name = "S";
    one.name = std::to_string(stream.consumers.size() - 1);
    one.num_pending = size;
  }
  return all;
}

} // namespace

TEST_CASE("history: an hour of samples, as rates", "[http]") {
  figure_history history;
  for (std::uint64_t second = 0; second <= 7200; ++second)
    if (const auto now = morning + std::chrono::seconds(second); history.is_due(now))
      history.add({now, 50 * second}, nullptr);
  CHECK(history.node().size() == 401);
  CHECK(history.node().front().at == morning + 1h);
  CHECK(render_historyz(history.node()).find("\"in_msgs\": 50,") != std::string::npos);
  REQUIRE(history.is_due(morning)); // the clock was set back
  history.add({morning}, nullptr);
  CHECK(history.node().size() == 1);
}

TEST_CASE("history: it follows the largest backlogs, until an hour after their end", "[http]") {
  figure_history history;
  std::vector<std::uint64_t> sizes(600, 10);
  const auto add = [&](std::chrono::seconds after) {
    const observe::jetstream_snapshot all = with_backlogs(sizes);
    history.add({morning + after}, &all);
  };
  const auto followed = [&] {
    std::size_t count = 0;
    for (int i = 0; i < 700; ++i)
      count += history.backlog_of({"A", "S", std::to_string(i)}).empty() ? 0 : 1;
    return count;
  };
  add(0s);
  sizes.push_back(1000);
  add(10s);
  CHECK(followed() == figure_history::most_consumers);
  sizes.clear();
  add(20s);
  const auto samples = history.backlog_of({"A", "S", "600"});
  REQUIRE(samples.size() == 2);
  CHECK((samples[0].undelivered == 1000 && samples[1].undelivered == 0));
  add(1h + 11s);
  CHECK(followed() == 0);
}

} // namespace troupe::http::history_test
