// Markers of live members: which members have one, and that it ends with them.
#include <string>
#include <vector>

#include "actors/links/link_filter.hpp"
#include "actors/routing/live_marker.hpp"
#include "actors/session/live_members.hpp"
#include "test/actors/fixtures/hub_fixture.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

bool has_live_group(still_reactors& f, std::string_view subject) {
  f.turn_all();
  return !routing::live_groups_in(f.shard(0).core(), subject).empty();
}

} // namespace

TEST_CASE("live members: a group needs a member and a marker", "[session][live]") {
  routing::shard_core core(0);
  for (const char* queue : {"$share/both/a", "$share/stored/a", "plain"})
    core.apply(1, "a", queue, 1);
  // Other releases read these names.
  for (const char* queue :
       {"$MQTT.live.$share/both/a", "$MQTT.live.$share/gone/a", "$share/stored/a"})
    core.apply(1, "$MQTT.live.a", queue, 1);
  CHECK(routing::live_groups_in(core, "a") == std::vector<std::string>{"$share/both/a"});
  const uint64_t before = core.matches();
  CHECK(routing::live_groups_in(core, "b").empty());
  CHECK(core.matches() == before + 1);
}

TEST_CASE("live members: a NATS client's marker ends with its subscription", "[session][live]") {
  const std::string ending =
      GENERATE("UNSUB 1\r\n", "UNSUB 1 1\r\nPUB a.x 0\r\n\r\n", "NONSENSE\r\n", "");
  hub_fixture f;
  const size_t before = f.shard(0).core().size();
  auto worker = f.connect();
  worker->send("CONNECT {\"verbose\":false}\r\nSUB a.* $share/g/a/+ 1\r\n");
  CHECK(has_live_group(f, "a.x"));
  if (ending.empty()) worker.reset();
  else worker->send(ending);
  CHECK(f.turn_until([&] { return f.shard(0).core().size() == before; }));
}

TEST_CASE("live members: no client subscribes as a marker", "[session][live]") {
  hub_fixture f;
  const auto worker = f.connect();
  worker->send("CONNECT {\"verbose\":false}\r\nSUB > $MQTT.live.$share/g/a 1\r\n");
  f.turn_all();
  CHECK(worker->got().find("Permissions Violation") != std::string::npos);
}

TEST_CASE("live members: a marker follows the permissions, on all reactors", "[session][live]") {
  const std::string denied = GENERATE("a.secret", "a.>", "a.secret g");
  config::permissions lists;
  lists.subscribe.emplace().deny.push_back(denied);
  const auto rules = permission_set::make(lists);
  taking_subscriber taker;
  still_reactors f(2);
  routing::shard_actor& shard = f.shard(1);
  live_members members(true);
  auto* const sub = f.on(1, [&] { return shard.subscribe(&taker, "a.*", "$share/g/a/+", "1"); });
  f.on(1, [&] { members.add(shard, *sub, rules.get()); });
  CHECK_FALSE(has_live_group(f, "a.x"));
  f.on(1, [&] { members.follow_rules(shard, nullptr); });
  CHECK(has_live_group(f, "a.x"));
  f.on(1, [&] { members.follow_rules(shard, rules.get()); });
  CHECK_FALSE(has_live_group(f, "a.x"));
  for (int i = 0; i < 2; ++i)
    f.on(1, [&] { members.add(shard, *sub, nullptr); });
  CHECK(has_live_group(f, "a.x"));
  f.on(1, [&] { members.remove(shard, *sub); });
  CHECK_FALSE(has_live_group(f, "a.x"));
  f.on(1, [&] { shard.unsubscribe(sub); });
}

TEST_CASE("live members: a link with permissions carries no marker", "[session][live]") {
  struct restricted_link final : links::link_filter {
    bool is_restricted() const override { return true; }
  };
  CHECK(restricted_link().stops_group("$MQTT.live.$share/g/a"));
  CHECK_FALSE(restricted_link().stops_group("$share/g/a"));
  CHECK_FALSE(links::link_filter().stops_group("$MQTT.live.$share/g/a"));
}
