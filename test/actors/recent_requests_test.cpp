// The acks and pulls that a shard keeps for a stream's next leader, under virtual time.
#include "actors/routing/recent_requests.hpp"

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "test/catch.hpp"

using namespace std::chrono_literals;

namespace troupe::routing {
namespace {

struct kept_requests {
  using nanos = std::chrono::nanoseconds;
  using texts = std::vector<std::string>;

  void ack(std::string_view stream, std::uint64_t group, std::string_view body, nanos now = 0s) {
    all->add({stream, "C", false}, group, {"ack", {}, body, 0, {}}, now);
  }
  void pull(std::string_view stream, std::string_view body, nanos now = 0s) {
    all->add({stream, "C", true}, 7, {"pull", "inbox", body, 0, {}}, now);
  }
  void flood(std::string_view stream) {
    for (int i = 0; i < 2000; ++i)
      ack(stream, 7, std::string(1000, 'x'));
  }
  texts bodies(std::string_view stream, std::uint64_t group = 7, nanos now = 0s) {
    texts out;
    for (const repeated_request& one : all->repeats_for(stream, group, now))
      out.emplace_back(one.body());
    return out;
  }

  std::atomic<std::size_t> node_bytes{0};
  std::optional<recent_requests> all{std::in_place, node_bytes};
};

} // namespace

TEST_CASE_METHOD(kept_requests, "recent requests: acks outlast pulls, and all memory is freed") {
  pull("S", "p", 1s);
  ack("S", 7, "a", 1s);
  ack("S", 0, "b", 20s);
  CHECK(all->repeats_for("S", 7, 21s).at(0).age == 20s);
  CHECK(bodies("S", 7, 11s) == texts{"a", "b", "p"});
  all->expire(25s);
  all->expire(30s);
  CHECK(bodies("S", 7, 31s) == texts{"a", "b"});
  CHECK(bodies("S", 7, 32s) == texts{"b"});
  all->expire(51s);
  CHECK(all->empty());
  CHECK(node_bytes.load() == 0U);
}

TEST_CASE_METHOD(kept_requests, "recent requests: another stream of that name gets none") {
  ack("S", 0, "between leaders");
  CHECK(bodies("S", 7) == texts{"between leaders"});
  CHECK(bodies("S", 8).empty());
  ack("S", 8, "new");
  CHECK(bodies("S", 8) == texts{"new"});
}

TEST_CASE_METHOD(kept_requests, "recent requests: a busy stream keeps its newest in fixed memory") {
  flood("S");
  const std::size_t bytes = node_bytes;
  flood("S");
  ack("S", 7, "last");
  for (int i = 0; i < 100'000; ++i)
    pull("T", "1");
  CHECK(bodies("S").back() == "last");
  CHECK(bodies("S").size() > 500U);
  CHECK(bytes < 2 * recent_requests::max_ack_block_bytes + 1024);
  CHECK(node_bytes.load() < bytes + 2 * recent_requests::max_pull_block_bytes + 1024);
}

TEST_CASE_METHOD(kept_requests, "recent requests: busy streams leave room for quiet ones") {
  ack("early", 7, "a");
  for (int i = 0; i < 20; ++i)
    flood(std::to_string(i));
  ack("late", 7, "b");
  CHECK(node_bytes.load() < recent_requests::max_shard_bytes + (64 << 10));
  CHECK(bodies("early") == texts{"a"});
  CHECK(bodies("late") == texts{"b"});
  all.reset();
  CHECK(node_bytes.load() == 0U);
}

TEST_CASE_METHOD(kept_requests, "recent requests: made-up names leave room for real streams") {
  ack("early", 0, "");
  node_bytes += recent_requests::max_unknown_bytes;
  const std::size_t bytes = node_bytes;
  ack("early", 0, std::string(1000, 'x'));
  ack("late", 0, "");
  CHECK(node_bytes.load() == bytes);
  flood("S");
  CHECK(bodies("S").size() > 500U);
}

TEST_CASE_METHOD(kept_requests, "recent requests: names, sizes and the node's memory are bounded") {
  for (std::size_t i = 0; i < recent_requests::max_unknown_streams; ++i)
    ack(std::to_string(i), 0, "");
  ack("unknown", 0, "");
  ack("large", 7, std::string(recent_requests::small_block_bytes, 'x'));
  ack("known", 7, "");
  node_bytes += recent_requests::max_node_bytes;
  ack("beyond", 7, "");
  CHECK(all->has("known"));
  for (const char* stream : {"unknown", "large", "beyond"})
    CHECK_FALSE(all->has(stream));
}

} // namespace troupe::routing
