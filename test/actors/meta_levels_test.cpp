// Two releases in one domain: the level, its features, and streams that only the later one reads.
#include "actors/jetstream/members/level_core.hpp"
#include "test/actors/meta_fixture.hpp"
#include "test/next_release.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;
using troupe::test::next_level;
using troupe::test::next_release;

namespace {

/// Three nodes that have the next release, at the floor.
struct rolled_cluster : meta_leader {
  rolled_cluster() : meta_leader(3) {
    for (std::size_t node = 0; node < 3; ++node)
      install(node, next_release);
  }
  void install(std::size_t node, const release_info& release) {
    view.nodes.at(node).level = release.level;
    view.nodes.at(node).release = release.version;
    core.on_view(view);
  }
  std::string obstacle() const { return releases_of(catalog, view).upgrade.value().obstacle; }

  troupe::test::running_release as{next_release};
};

bool says(const std::string& text, std::string_view part) { return text.find(part) != text.npos; }

} // namespace

TEST_CASE("levels: no time raises the level, and the command ends once all members use it") {
  rolled_cluster f;
  f.view.now += 1000h;
  f.core.on_view(f.view);
  CHECK(f.catalog.domain().level == floor_level);
  CHECK(f.obstacle().empty());
  const auto run = upgrade_run::begin(f.catalog, f.view);
  REQUIRE(run);
  f.core.raise_level();
  CHECK(f.catalog.domain().level == next_level);
  CHECK_FALSE(releases_of(f.catalog, f.view).upgrade);
  f.view.nodes[0].domain_level = f.view.nodes[1].domain_level = next_level;
  CHECK_FALSE(run->step(f.catalog, f.view));
  f.view.now += upgrade_run::timeout;
  CHECK(says(run->step(f.catalog, f.view).value().error().context, R"(: "n3".)"));
  f.view.nodes[2].domain_level = next_level;
  CHECK(says(*run->step(f.catalog, f.view).value(), "  - the metadata key `next`\n"));
}

TEST_CASE("levels: a member that is older, down or unheard keeps the level") {
  rolled_cluster f;
  std::string expected = R"("n3" is down)";
  SECTION("older") {
    f.install(2, {"0.3.0", floor_level});
    expected = R"("n3" runs 0.3.0)";
  }
  SECTION("down") { f.view.nodes[2].is_up = false; }
  SECTION("unheard") { f.view.nodes.pop_back(); }
  f.core.on_view(f.view);
  CHECK(f.obstacle() == expected);
  CHECK(says(upgrade_run::begin(f.catalog, f.view).error().context, expected));
  f.core.raise_level();
  CHECK(f.catalog.domain().level == floor_level);
}

TEST_CASE("levels: releases of one level are ordered by their numbers") {
  rolled_cluster f;
  f.install(0, {"0.10.0", floor_level});
  f.install(1, {"0.9.0", floor_level});
  f.install(2, {"0.10.0", floor_level});
  CHECK(f.obstacle() == R"("n2" runs 0.9.0)");
}

TEST_CASE("levels: the catalog takes the founder's level, and admits no older node") {
  rolled_cluster f;
  f.view.level = next_level;
  f.view.nodes.push_back(node_up(4));
  f.core.on_view(f.view);
  CHECK(f.catalog.domain().level == next_level);
  CHECK(f.core.voters() == nodes({1, 2, 3}));
  CHECK(f.core.is_complete());
  const std::string bytes = f.catalog.encode();
  CHECK(meta_catalog::decode(bytes));
  const troupe::test::running_release earlier(built_release);
  CHECK_FALSE(meta_catalog::decode(bytes));
  CHECK_FALSE(meta_catalog{}.apply(f.last, f.catalog.domain()));
}

TEST_CASE("levels: a leader's first command is the rise, and older entries keep their meaning") {
  const level_number stored = GENERATE(1U, 2U);
  meta_catalog catalog;
  REQUIRE(catalog.apply(raft::log_index{1}, domain_state{.level = stored}));
  const std::string keys = R"(,"metadata":{"troupe.cold_after":"1h"})";
  REQUIRE(catalog.apply(raft::log_index{2}, assignment(10, "S", nodes({1}), keys)));
  CHECK_FALSE(catalog.find("A", "S")->moves.has_cold);
  std::vector<std::pair<catalog_command, level_number>> proposed;
  const meta_core leader(catalog, [&](const catalog_command& one, level_number level) {
    proposed.emplace_back(one, level);
    return raft::log_index{3};
  });
  REQUIRE(proposed.size() == 1);
  CHECK(std::get<domain_state>(proposed[0].first).level == floor_level);
  CHECK(proposed[0].second == stored);
}

TEST_CASE("levels: a founder begins at the floor beside an older server") {
  raft::peer_state older;
  older.level = floor_level - 1;
  CHECK(level_to_begin(raft::domain_id{1}, true, {&older, 1}) == floor_level);
}

TEST_CASE("levels: a feature is refused below its level, with the remedy") {
  rolled_cluster f;
  const std::string option = R"(,"metadata":{"next":"1"})";
  REQUIRE(f.create("S") == 0);
  CHECK(f.create("T", option) == 10052);
  CHECK(f.update("S", option) == 10052);
  CHECK(says(f.reply.response, "troupe cluster upgrade"));
  f.core.raise_level();
  CHECK(f.create("T", option) == 0);
  CHECK(f.update("S", option) == 0);
}

TEST_CASE(
    "levels: a stream of a later release keeps its bytes, subjects and space until it is deleted") {
  meta_leader f(3);
  const std::string option = GENERATE(R"(,"tiers":[1])", R"(,"retention":"ring")",
                                      R"(,"placement":{"rack":1})", R"(,"max_msgs":"many")");
  const stream_assignment later =
      assignment(10, "S", nodes({1}), option + R"(,"subjects":["s"],"max_bytes":7)");
  f.commit(later);
  const auto stored = meta_catalog::decode(f.catalog.encode());
  REQUIRE(stored);
  CHECK(stored->find("A", "S")->config == later.config);
  CHECK(stored->load_of(raft::node_id{1}).reserved_storage == 7);

  meta_core leader(*stored,
                   [&](const catalog_command& one, level_number) { return f.commit(one); });
  leader.on_view(f.view);
  const auto answer = [&](api_call what, const std::string& name, const std::string& more = {}) {
    return leader.change({what, "A", name, config_text(name, more), {}, {}, {}, "east"}, 0, 11)
        .response;
  };
  using enum api_call;
  for (const api_call what : {stream_create, stream_update, stream_cancel_move})
    CHECK(says(answer(what, "S"), "unsupported configuration"));
  CHECK(says(answer(stream_create, "T", R"(,"subjects":["s"])"), "10065"));
  CHECK(answer(stream_delete, "S").empty());
  CHECK(f.catalog.load_of(raft::node_id{1}).reserved_storage == 0);
  CHECK(answer(stream_create, "T", R"(,"subjects":["s"])").empty());
}

TEST_CASE("levels: an offered stream waits for its level, with its name, subjects and count") {
  rolled_cluster f;
  const offer_call offer{
      {{assignment(10, "S", nodes({1}), R"(,"subjects":["s"],"metadata":{"next":"1"})"), 5}}};
  f.core.on_offer(raft::node_id{1}, offer);
  f.core.on_offer(raft::node_id{1}, offer);
  CHECK(f.catalog.accounts().empty());
  CHECK(f.core.take_warnings().size() == 1);
  CHECK(f.create("S") == 10008);
  CHECK(says(f.reply.response, "troupe cluster upgrade"));
  CHECK(f.create("T", R"(,"subjects":["s"])") == 10065);
  f.caller.limits.max_streams = 1;
  CHECK(f.create("T") == 10027);
  f.core.raise_level();
  f.core.on_offer(raft::node_id{1}, offer);
  CHECK(f.stream("S").id == 10);
  REQUIRE(f.change(api_call::stream_delete, "S") == 0);
  CHECK(f.create("S") == 0);
}
