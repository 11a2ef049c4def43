// A channel and a session store of different releases.
#include <algorithm>

#include "actors/mqtt/channel/channel_core.hpp"
#include "test/actors/fixtures/mqtt_store.hpp"
#include "test/catch.hpp"
#include "test/next_release.hpp"

using namespace troupe;
using namespace troupe::mqtt;

TEST_CASE("mqtt channel: each greeting chooses the highest level that both sides speak") {
  const release_info* const own = GENERATE(&built_release, &troupe::test::next_release);
  const troupe::test::running_release as(*own);
  troupe::test::mqtt_store store;
  std::vector<std::string> sent;
  channel_core channel(channel_id{8}, [&](std::string_view bytes) { sent.emplace_back(bytes); });
  channel.start(1 << 16, {});
  std::chrono::seconds now{};
  uint64_t sessions = 0;
  for (const release_info* leader :
       {&troupe::test::next_release, &built_release, &troupe::test::next_release}) {
    ++sessions;
    channel.add(troupe::test::mqtt_store::request(sessions, std::to_string(sessions)));
    store.restart();
    for (int round = 0; round < 4; ++round) {
      channel.flush(++now);
      {
        const troupe::test::running_release there(*leader);
        for (const std::string& bytes : std::exchange(sent, {}))
          store.core->on_parcel(bytes);
        store.work();
      }
      std::string keeper;
      for (const auto& [subject, bytes] : std::exchange(store.published, {}))
        if (round > 0 || sessions == 1 || read_parcel(bytes).value().head.greeting != 0)
          channel.on_parcel(read_parcel(bytes).value(), keeper,
                            now); // the leader's first call is lost
    }
    CHECK(channel.is_open());
    CHECK(channel.level() == std::min(own->level, leader->level));
    CHECK(store.figures().sessions == sessions);
  }
}

TEST_CASE("mqtt store: a channel below the floor is refused", "[mqtt]") {
  const level_number level = GENERATE(range(first_level, floor_level + 1));
  troupe::test::mqtt_store store;
  store.greet(level);
  store.open(1, "device", "t");
  const bool is_served = level == floor_level;
  CHECK(store.figures().sessions == (is_served ? 1 : 0));
  CHECK(std::ranges::contains(store.reports, "away") != is_served);
}

TEST_CASE("mqtt channel: a store below the floor is refused", "[mqtt]") {
  using kind = channel_core::news::kind;
  channel_core channel(channel_id{8}, [](std::string_view) {});
  channel.start(1 << 16, {});
  const auto welcome_at = [&](level_number level) {
    const parcel_head head{.version = level, .kind = parcel_kind::welcome, .greeting = 1};
    const std::string body = encode_fields(welcome_body{1 << 16}, level);
    std::string keeper;
    return channel.on_parcel({head, body}, keeper, {}).what;
  };
  CHECK(welcome_at(first_level) == kind::too_old);
  CHECK(welcome_at(floor_level - 1) == kind::too_old);
  CHECK_FALSE(channel.is_open());
  CHECK(welcome_at(floor_level) == kind::welcome); // the store's server has been upgraded
}
