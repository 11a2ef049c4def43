#include "actors/jetstream/meta/meta_catalog.hpp"

#include "actors/jetstream/meta/save_schedule.hpp"
#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

TEST_CASE("meta catalog: a stream keeps the entry that added it, and gets that of each change") {
  meta_leader f;
  f.forget_rise();
  f.commit(assignment(10, "S", nodes({1})));
  const meta_catalog copy = f.catalog;
  f.commit(assignment(10, "S", nodes({1}), R"(,"subjects":["s.>"])"));
  CHECK(f.stream("S").assigned == raft::log_index{1});
  CHECK(f.stream("S").version == raft::log_index{2});
  CHECK(f.catalog.account("A").registry.names("s.x").size() == 1);
  CHECK(copy.find("A", "S")->version == raft::log_index{1});
  CHECK_FALSE(f.catalog.find("B", "S"));

  f.commit(stream_removal{"A", "S"});
  f.commit(assignment(11, "S", nodes({1})));
  CHECK(f.stream("S").assigned == raft::log_index{4});
}

TEST_CASE("meta catalog: a tombstone stays until each peer has confirmed it") {
  meta_leader f;
  f.commit(assignment(10, "S", nodes({1, 2})));
  f.commit(stream_removal{"A", "other"});
  CHECK(f.catalog.tombstones().empty());
  f.commit(stream_removal{"A", "S"});
  CHECK(f.catalog.accounts().empty());
  f.commit(assignment(11, "S", nodes({1})));
  for (const raft::node_id node : nodes({1, 1, 3}))
    f.commit(removals_done{node, {9, 10, 11}});
  REQUIRE(f.catalog.tombstones().size() == 1);
  CHECK(f.catalog.tombstones().at(10).nodes == nodes({2}));
  f.commit(removals_done{raft::node_id{2}, {10}});
  CHECK(f.catalog.tombstones().empty());
  CHECK(f.stream("S").id == 11);
}

TEST_CASE("meta catalog: the load of a node follows each change of its streams") {
  meta_leader f;
  const auto load = [&](std::uint64_t id) {
    const node_load of = f.catalog.load_of(raft::node_id{id});
    return std::vector{of.streams, of.groups, of.first_peer_of, of.reserved_memory,
                       of.reserved_storage};
  };
  using counts = std::vector<std::int64_t>;
  f.commit(assignment(10, "S", nodes({2, 1}), R"(,"max_bytes":100)"));
  f.commit(assignment(11, "M", nodes({1}), R"(,"max_bytes":7,"storage":"memory")"));
  f.commit(assignment(10, "S", nodes({2, 1}), R"(,"max_bytes":30)"));
  CHECK(load(1) == counts{2, 1, 1, 7, 30});
  CHECK(load(2) == counts{1, 1, 1, 0, 30});
  f.commit(stream_removal{"A", "S"});
  CHECK(load(1) == counts{1, 0, 1, 7, 0});
  CHECK(load(2) == counts{0, 0, 0, 0, 0});
}

TEST_CASE("meta catalog: a stream that makes no sense is an error and changes nothing") {
  meta_catalog catalog;
  stream_assignment stream = assignment(10, "S", nodes({1}));
  SECTION("no peers") { stream.peers.clear(); }
  SECTION("two names") { stream.name = "T"; }
  CHECK_FALSE(catalog.apply(raft::log_index{1}, stream));
  CHECK(catalog.encode() == meta_catalog{}.encode());
  CHECK(catalog.accounts().empty());
}

TEST_CASE(
    "meta catalog: its bytes bring all back, and only the domain and the moves may be missing") {
  meta_leader f;
  f.forget_rise();
  const catalog_node node{raft::node_id{1}, "n1", "east", {"az:1"}, true};
  f.commit(node);
  f.commit(assignment(10, "S", nodes({2, 1}), R"(,"max_bytes":100)"));
  f.commit(assignment(11, "T", nodes({1})));
  f.commit(stream_removal{"A", "T"});
  const std::string bytes = f.catalog.encode();
  const auto read = meta_catalog::decode(bytes);
  REQUIRE(read);
  CHECK(read->encode() == bytes);
  CHECK(read->nodes().at(node.id) == node);
  CHECK(read->find("A", "S")->assigned == raft::log_index{2});
  CHECK(read->find("A", "S")->peers == nodes({2, 1}));
  CHECK(read->tombstones().at(11).name == "T");
  CHECK(read->load_of(node.id).reserved_storage == 100);
  int readable = 0;
  for (std::size_t size = 0; size < bytes.size(); ++size)
    if (meta_catalog::decode(bytes.substr(0, size))) ++readable;
  CHECK(readable == 1);
  CHECK_FALSE(meta_catalog::decode(bytes + '\0'));
}

// Logs and files keep these bytes, so a change needs a new protocol level.
TEST_CASE("meta catalog: the bytes of commands and snapshots stay as they are") {
  using namespace std::string_literals;
  CHECK(encode_command(catalog_node{raft::node_id{1}, "n", "c", {"t"}, true}, first_level)
        == "\0\1\1n\1c\1\1t\1"s);
  CHECK(encode_command(stream_assignment{3, "A", "S", "{}", 4, nodes({5}), raft::log_index{6},
                                         raft::log_index{7}},
                       first_level)
        == "\1\3\1A\1S\2{}\4\1\5\6\7"s + std::string(8, 0));
  CHECK(decode_command("\1\3\1A\1S\2{}\4\1\5\6\7")); // without moves
  CHECK(encode_command(stream_removal{"A", "S"}, first_level) == "\2\1A\1S");
  CHECK(encode_command(removals_done{raft::node_id{1}, {5}}, first_level) == "\3\1\1\5");
  CHECK_FALSE(decode_command("\4"));

  catalog_snapshot snapshot{
      raft::domain_id{1}, {raft::log_index{2}, raft::term_number{3}}, {nodes({4, 5}), {}}, "x"};
  CHECK(encode_snapshot(snapshot, first_level) == "\1\2\3\2\4\5\0\1x"s);
  CHECK(decode_snapshot(encode_snapshot(snapshot, first_level)));
  snapshot.members.voters = nodes({5, 4});
  CHECK_FALSE(decode_snapshot(encode_snapshot(snapshot, first_level)));
}

TEST_CASE("meta catalog: the file of a large one waits until its changes outweigh the write") {
  using std::chrono::seconds;
  constexpr std::uint64_t large = 100 * save_schedule::bytes_per_second;
  save_schedule saves;
  saves.on_change(1, large, seconds(0));
  saves.on_change(large / 2 - 2, large, seconds(5));
  CHECK(saves.due() == seconds(101));
  SECTION("half of it has changed") { saves.on_change(1, large, seconds(7)); }
  SECTION("it has shrunk") { saves.on_change(0, 1000, seconds(7)); }
  CHECK(saves.due() == seconds(8));
}

TEST_CASE("meta catalog: a list of more than 2^20 entries is read back", "[thorough]") {
  catalog_image image;
  image.tombstones.resize(std::size_t{1} << 20);
  image.tombstones.push_back({7, "A", "S", nodes({1})});
  const std::string bytes = std::exchange(image, {}).encode();
  const auto read = meta_catalog::decode(bytes);
  REQUIRE(read);
  CHECK(read->tombstones().at(7).name == "S");
}
