#include "actors/jetstream/meta/meta_core.hpp"

#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

namespace {

constexpr int too_many_streams = 10027, no_memory = 10028, no_storage = 10047;

std::string sized(int replicas, int max_bytes) {
  return R"(,"num_replicas":)" + std::to_string(replicas) + R"(,"max_bytes":)"
         + std::to_string(max_bytes);
}

/// The copy of S that a node has had before it joined; its id is 10 times that of the node.
offer_call copy_on(std::uint64_t node, std::int64_t created_second = 0, std::uint64_t last = 0) {
  offered_stream one{assignment(node * 10, "S", nodes({node})), last};
  one.stream.created = created_second * 1'000'000'000;
  return {{one}};
}

} // namespace

TEST_CASE("meta core: a create is proposed once, and the same one again only confirmed") {
  meta_leader f(3);
  REQUIRE(f.create("S", R"(,"num_replicas":3)") == 0);
  CHECK(f.reply.has_changed);
  const stream_assignment first = f.stream("S");
  CHECK(first.peers.size() == 3);
  CHECK(first.created == 1000);

  REQUIRE(f.create("S", R"(,"num_replicas":3)") == 0);
  CHECK_FALSE(f.reply.has_changed);
  CHECK(f.last == first.version);
  REQUIRE(f.reply.streams.size() == 1);
  CHECK(f.reply.streams[0].id == first.id);
  CHECK(f.reply.streams[0].version == first.version);

  CHECK(f.create("S") == 10058);
  CHECK(f.create("T", R"(,"subjects":["S"])") == 10065);
  CHECK(f.create("T", ",") == 10025);
  CHECK(f.create("T", R"(,"num_replicas":5)") == 10005);
  f.caller.account = "B";
  CHECK(f.create("S") == 0);
}

TEST_CASE("meta core: no stream gets the id of the meta group or of the calls") {
  meta_leader f(1);
  f.next_id = 0;
  REQUIRE(f.create("S") == 0);
  CHECK(f.stream("S").id > value(raft::calls_group));
}

TEST_CASE("meta core: an update keeps id and peers") {
  meta_leader f(3);
  CHECK(f.update("S") == 10059);
  REQUIRE(f.create("S", sized(3, 10)) == 0);
  const stream_assignment first = f.stream("S");
  CHECK(f.update("S", sized(3, 10) + R"(,"placement":{"cluster":"west"})") == 10005);
  REQUIRE(f.update("S", sized(3, 20) + R"(,"placement":{"cluster":"east"})") == 0);
  CHECK(f.reply.streams.at(0).version == f.last);
  CHECK(f.stream("S").id == first.id);
  CHECK(f.stream("S").peers == first.peers);
  CHECK(f.catalog.account("A").registry.find("S")->max_bytes == 20);
}

TEST_CASE("meta core: a repeated update overwrites none that its caller has not seen") {
  meta_leader f(3);
  REQUIRE(f.create("S", sized(1, 10)) == 0);
  const raft::log_index seen = f.stream("S").version;
  const bool is_overtaken = GENERATE(false, true);
  if (is_overtaken) REQUIRE(f.update("S", sized(1, 20)) == 0);
  f.caller.what = api_call::stream_update;
  f.caller.expected_version = seen;
  const auto received = decode_call(encode_call({1, f.caller}, floor_level));
  REQUIRE(received);
  f.caller = std::get<change_call>(received->body);
  CHECK(f.update("S", sized(3, 10)) == (is_overtaken ? no_storage : 0));
  CHECK(f.catalog.account("A").registry.find("S")->max_bytes == (is_overtaken ? 20 : 10));
}

TEST_CASE("meta core: a delete and the purge of an account leave tombstones, confirmed once") {
  meta_leader f(1);
  CHECK(f.change(api_call::stream_delete, "S") == 10059);
  for (const char* name : {"S", "T", "U"})
    REQUIRE(f.create(name) == 0);
  f.caller.account = "B";
  REQUIRE(f.create("S") == 0);
  f.caller.account = "A";
  const std::uint64_t id = f.stream("S").id;
  REQUIRE(f.change(api_call::stream_delete, "S") == 0);
  CHECK(f.reply.streams.at(0).id == id);
  REQUIRE(f.change(api_call::account_purge, "") == 0);
  CHECK(f.reply.streams.size() == 2);
  CHECK(f.catalog.tombstones().size() == 3);
  CHECK(f.catalog.find("B", "S"));

  const raft::log_index before = f.last;
  for (const raft::node_id node : nodes({2, 1, 1}))
    f.core.on_removals_done({node, {id}});
  CHECK(f.last == before + 1);
  CHECK(f.catalog.tombstones().size() == 2);
}

TEST_CASE("meta core: a plain limit of an account counts each replica") {
  meta_leader f(3);
  f.caller.limits.max_storage = 1000;
  f.caller.limits.max_memory = 30;
  CHECK(f.create("S", sized(3, 334)) == no_storage);
  REQUIRE(f.create("S", sized(3, 300)) == 0);
  CHECK(f.create("S", sized(3, 300)) == 0);
  CHECK(f.create("T", sized(1, 101)) == no_storage);
  REQUIRE(f.create("T", sized(1, 70)) == 0);
  CHECK(f.update("S", sized(3, 311)) == no_storage);
  CHECK(f.update("S", sized(3, 310)) == 0);
  CHECK(f.create("M", sized(3, 11) + R"(,"storage":"memory")") == no_memory);
  CHECK(f.create("M", sized(3, 10) + R"(,"storage":"memory")") == 0);
  f.caller.limits.max_streams = 3;
  CHECK(f.create("U") == too_many_streams);
  CHECK(f.create("T", sized(1, 70)) == 0);
}

TEST_CASE("meta core: a tier counts its own streams, and each byte once") {
  meta_leader f(3);
  REQUIRE(f.create("lone", sized(1, 900)) == 0);
  f.caller.tier = "R3";
  f.caller.limits.max_storage = 1000;
  f.caller.limits.max_streams = 2;
  REQUIRE(f.create("S", sized(3, 900)) == 0);
  CHECK(f.create("T", sized(3, 101)) == no_storage);
  CHECK(f.create("T", sized(3, 100)) == 0);
  CHECK(f.create("U", sized(3, -1)) == too_many_streams);
}

TEST_CASE("meta core: an update needs room for its growth on each peer") {
  meta_leader f(3);
  f.view.nodes[2].disk_room = 100;
  f.core.on_view(f.view);
  REQUIRE(f.create("S", sized(3, 60)) == 0);
  CHECK(f.update("S", sized(3, 101)) == no_storage);
  CHECK(f.update("S", sized(3, 100)) == 0);
}

TEST_CASE("meta core: nodes that are up become voters, and only their changes are proposed") {
  meta_leader f(2);
  f.view.nodes.push_back(node_up(3));
  f.view.nodes[1].is_up = f.view.nodes[2].is_up = false;
  const raft::log_index before = f.last;
  f.core.on_view(f.view);
  CHECK(f.last == before);
  CHECK(f.core.voters() == nodes({1, 2}));
  f.view.nodes[0].tags = {"ssd"};
  f.core.on_view(f.view);
  CHECK(f.catalog.nodes().at(raft::node_id{1}).tags == f.view.nodes[0].tags);
  CHECK(f.core.is_complete());
}

TEST_CASE("meta core: the catalog is incomplete while a node that is up may have other streams") {
  meta_leader f(1);
  CHECK(f.core.is_complete());
  f.view.joining = nodes({2});
  f.core.on_view(f.view);
  CHECK_FALSE(f.core.is_complete());
  f.view = {{node_up(1), node_up(2)}, {}, {}};
  f.core.on_view(f.view);
  CHECK_FALSE(f.core.is_complete());
  SECTION("it offers") { f.core.on_offer(raft::node_id{2}, {}); }
  SECTION("it goes down") {
    f.view.nodes[1].is_up = false;
    f.core.on_view(f.view);
  }
  CHECK(f.core.is_complete());
}

TEST_CASE("meta core: a node is awaited for 30 s in all, while it is up") {
  using namespace std::chrono_literals;
  meta_leader f(1);
  const auto is_complete_after = [&f](std::chrono::nanoseconds time) {
    f.core.on_view(f.view);
    f.view.now += time;
    f.core.on_view(f.view);
    return f.core.is_complete();
  };
  CHECK(is_complete_after(1h));
  f.view.joining = nodes({2});
  CHECK_FALSE(is_complete_after(10s));
  f.view.joining.clear();
  f.view.nodes.push_back(node_up(2));
  CHECK_FALSE(is_complete_after(10s));
  f.view.nodes[1].is_up = false;
  CHECK(is_complete_after(1h));
  f.view.nodes[1].is_up = true;
  f.core.on_view(f.view);
  f.core.on_offer(raft::node_id{1}, copy_on(1));
  CHECK_FALSE(is_complete_after(9999ms));
  CHECK(f.catalog.accounts().empty());
  CHECK(is_complete_after(1ms));
  CHECK(f.stream("S").id == 10);

  // It offers late, and returns with an empty disk.
  f.core.on_offer(raft::node_id{2}, {});
  CHECK(is_complete_after(1s));
  f.view.nodes.pop_back();
  f.view.joining = nodes({2});
  CHECK_FALSE(is_complete_after(29s));
  CHECK(is_complete_after(1s));
}

TEST_CASE("meta core: an adopted stream is older than the doubt of any of its peers") {
  meta_leader f(3);
  f.core.on_offer(raft::node_id{1},
                  {{{assignment(10, "S", nodes({1, 2, 3}), R"(,"num_replicas":3)"), 5}}});
  CHECK(f.stream("S").version == f.last);
  CHECK(f.stream("S").assigned == raft::log_index{1});
}

TEST_CASE("meta core: adoption waits for all offers, and takes the longest of the latest copies") {
  meta_leader f;
  f.view = {{node_up(1), node_up(2), node_up(3)}, {}, {}};
  f.core.on_view(f.view);
  std::uint64_t winner = 0;
  f.core.on_offer(raft::node_id{1}, copy_on(1, 1000, 5));
  SECTION("created on one request") {
    f.core.on_offer(raft::node_id{2}, copy_on(2, 940, 9));
    winner = 2;
  }
  SECTION("an earlier stream of that name") {
    f.core.on_offer(raft::node_id{2}, copy_on(2, 939, 9));
    winner = 3;
  }
  SECTION("a later one") {
    f.core.on_offer(raft::node_id{2}, copy_on(2, 1061, 0));
    winner = 2;
  }
  CHECK(f.catalog.accounts().empty());
  f.view.joining = nodes({4});
  f.core.on_view(f.view);
  f.core.on_offer(raft::node_id{3}, copy_on(3, 999, 6));
  CHECK(f.catalog.accounts().empty());
  f.view.joining.clear();
  f.core.on_view(f.view);
  CHECK(f.stream("S").id == winner * 10);
  CHECK(f.stream("S").peers == nodes({winner}));
  CHECK(f.catalog.tombstones().empty());
  CHECK(f.core.is_complete());
}

TEST_CASE("meta core: an offer neither replaces a stream nor brings a deleted one back") {
  meta_leader f(2);
  f.core.on_offer(raft::node_id{1}, copy_on(1));
  f.core.on_offer(raft::node_id{2}, copy_on(2, 9999, 9999));
  CHECK(f.stream("S").id == 10);
  REQUIRE(f.change(api_call::stream_delete, "S") == 0);
  f.core.on_offer(raft::node_id{1}, copy_on(1));
  CHECK(f.catalog.accounts().empty());
}

TEST_CASE("meta core: an offer that the catalog cannot hold is passed over") {
  meta_leader f(2);
  offer_call offer = copy_on(1);
  raft::node_id from{1};
  stream_assignment& stream = offer.streams[0].stream;
  SECTION("of a stranger") { from = stream.peers[0] = raft::node_id{9}; }
  SECTION("of another node's stream") { from = raft::node_id{2}; }
  SECTION("with the id of the meta group") { stream.id = value(raft::meta_group); }
  SECTION("with two names") { stream.name = "T"; }
  SECTION("without a configuration") { stream.config.clear(); }
  const raft::log_index before = f.last;
  f.core.on_offer(from, offer);
  CHECK(f.last == before);
}

TEST_CASE("meta core: a command that the nodes could not apply stays out of the log") {
  meta_leader f(1);
  stream_assignment stream = assignment(10, "S", nodes({1}));
  SECTION("two names") { stream.name = "T"; }
  SECTION("no JSON") { stream.config = "{"; }
  const raft::log_index before = f.last;
  CHECK_THROWS(f.core.members().propose_mended(stream));
  CHECK(f.last == before);
}

TEST_CASE("meta core: scaling needs room in the account for the stream's messages") {
  meta_leader f(3);
  f.view.size_of = [](std::uint64_t) { return 100U; };
  f.core.on_view(f.view);
  REQUIRE(f.create("S") == 0);
  REQUIRE(f.create("T", sized(3, -1)) == 0);
  SECTION("a plain limit") { f.caller.limits.max_storage = 599; }
  SECTION("a tier") {
    f.caller.tier = "R3";
    f.caller.limits.max_streams = 1;
    CHECK(f.update("S", sized(3, -1)) == too_many_streams);
    f.caller.limits.max_streams = 2;
    f.caller.limits.max_storage = 199;
  }
  CHECK(f.update("S", sized(3, -1)) == no_storage);
  ++f.caller.limits.max_storage;
  CHECK(f.update("S", sized(3, -1)) == 0);
}

TEST_CASE("meta core: a cancellation takes no room back that another stream has got") {
  meta_leader f(3);
  f.caller.limits.max_storage = 300;
  REQUIRE(f.create("S", sized(3, 100)) == 0);
  REQUIRE(f.update("S", sized(1, 100)) == 0);
  REQUIRE(f.create("T", sized(1, 1)) == 0);
  CHECK(f.change(api_call::stream_cancel_move, "S") == no_storage);
  REQUIRE(f.change(api_call::stream_delete, "T") == 0);
  CHECK(f.change(api_call::stream_cancel_move, "S") == 0);
}

TEST_CASE("meta core: an adopted stream keeps subjects that overlap, with a warning") {
  meta_leader f(1);
  REQUIRE(f.create("T", R"(,"subjects":["a.b"])") == 0);
  f.core.on_offer(raft::node_id{1},
                  {{{assignment(10, "S", nodes({1}), R"(,"subjects":["a.*","b","*.b"])"), 5}}});
  const stream_config* config = f.catalog.account("A").registry.find("S");
  REQUIRE(config != nullptr);
  CHECK(config->subjects.size() == 3);
  CHECK(f.core.take_warnings().size() == 1);
}

TEST_CASE("meta core: the configurations of an account are bounded, and may always shrink") {
  meta_leader f(1);
  const auto with_text = [](std::size_t bytes) {
    return R"(,"metadata":{"k":")" + std::string(bytes, 'x') + "\"}";
  };
  f.caller.limits.max_memory = f.caller.limits.max_storage = 1;
  for (int n = 0; n < 32; ++n)
    REQUIRE(f.create("S" + std::to_string(n), with_text(129'000)) == 0);
  CHECK(f.create("T", with_text(129'000)) == 10002);
  REQUIRE(f.create("T") == 0);
  CHECK(f.update("T", with_text(129'000)) == 10002);
  f.caller.limits.max_storage = 5 << 20;
  CHECK(f.update("T", with_text(129'000)) == 0);
  f.caller.limits.max_storage = 1;
  CHECK(f.update("T", with_text(128'000)) == 0);
}

TEST_CASE("meta core: an account without limits has a bound too, with its tombstones") {
  meta_leader f(1);
  REQUIRE(f.create("S") == 0);
  const std::uint64_t id = f.stream("S").id;
  REQUIRE(f.change(api_call::stream_delete, "S") == 0);
  const catalog_account none;
  const stream_admission admission(f.catalog, f.view, none, f.caller);
  constexpr std::size_t most = stream_admission::most_share - catalog_weight(0);
  CHECK(admission.check_share({}, most));
  f.core.on_removals_done({raft::node_id{1}, {id}});
  CHECK_FALSE(admission.check_share({}, most));
  CHECK(admission.check_share({}, most + 1));
}

TEST_CASE("meta core: a restore reserves name, subjects and limits until it ends") {
  meta_leader f(3);
  for (heard_node& node : f.view.nodes)
    node.disk_room = 100;
  f.core.on_view(f.view);
  const std::string config = sized(3, 100) + R"(,"subjects":["s"])";
  f.caller.favorite = raft::node_id{2};
  f.caller.restore = 7;
  REQUIRE(f.change(api_call::stream_restore, "S", config) == 0);
  CHECK(f.change(api_call::stream_restore, "S", config) == 0);
  CHECK(meta_catalog::decode(f.catalog.encode())->find_restore("A", "S"));
  f.caller.restore = 8;
  f.core.on_ended({{{8, "A", "S"}}});
  CHECK(f.change(api_call::stream_restore, "S") == 10130);
  CHECK(f.reply.restoring == nodes({2}));
  CHECK(f.create("S") == 10058);
  CHECK(f.create("T", R"(,"subjects":["s"])") == 10065);
  CHECK(f.create("T", sized(1, 1)) == 10005);
  f.caller.limits.max_storage = 300;
  CHECK(f.create("T", sized(1, 1)) == no_storage);
  f.caller.limits.max_streams = 1;
  CHECK(f.create("T") == too_many_streams);

  SECTION("it fails") {
    f.core.on_ended({{{7, "A", "S"}}});
    CHECK(f.create("S", config) == 0);
  }
  SECTION("a stream with its subject waits for the outcome") {
    const offer_call other{{{assignment(11, "T", nodes({1}), R"(,"subjects":["s"])"), 5}}};
    f.core.on_offer(raft::node_id{1}, other);
    CHECK(f.catalog.accounts().empty());
    f.core.on_offer(raft::node_id{2}, {{{assignment(10, "S", nodes({2}), config), 5}}});
    f.core.on_offer(raft::node_id{1}, other);
    CHECK(f.stream("T").id == 11);
    REQUIRE(f.change(api_call::stream_delete, "T") == 0);
  }
  SECTION("its node goes down") {
    f.view.nodes[1].is_up = false;
    f.core.on_view(f.view);
    CHECK(f.create("S", config) == 0);
  }
  SECTION("it is adopted") {
    f.core.on_offer(raft::node_id{2}, {{{assignment(10, "S", nodes({2}), config), 5}}});
  }
  CHECK(f.stream("S").goal().size() == 3);
  CHECK(f.catalog.account("A").registry.names("s").size() == 1);
  CHECK(f.catalog.restores().empty());
  CHECK(f.catalog.load_of(raft::node_id{1}).reserved_storage == 100);
}

TEST_CASE("meta core: a running restore counts in the placement of the next") {
  meta_leader f(2);
  f.caller.favorite = raft::node_id{1};
  f.caller.restore = 7;
  REQUIRE(f.change(api_call::stream_restore, "S") == 0);
  f.caller.favorite = {};
  f.caller.restore = 0;
  REQUIRE(f.change(api_call::stream_restore, "T") == 0);
  CHECK(f.reply.streams.at(0).peers == nodes({2}));
}

TEST_CASE("meta core: an offer does not replace a stream of the catalog") {
  meta_leader f(1);
  REQUIRE(f.create("S") == 0);
  const std::uint64_t rival = f.stream("S").id;
  f.core.on_offer(raft::node_id{1}, {{{assignment(10, "S", nodes({1})), 5}}});
  CHECK(f.stream("S").id == rival);
}

TEST_CASE("meta core: an imported copy that waits keeps its subjects") {
  meta_leader f(1);
  f.core.on_offer(raft::node_id{1},
                  {{}, {{"A", "S", {}, config_text("S", R"(,"subjects":["s"])")}}});
  REQUIRE(f.create("T") == 0);
  CHECK(f.update("T", R"(,"subjects":["s"])") == 10065);
}
