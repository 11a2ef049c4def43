#include <cstdlib>

#include "actors/jetstream/meta/placement.hpp"
#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

namespace {

struct placing : meta_leader {
  explicit placing(std::vector<heard_node> heard) {
    view.nodes = std::move(heard);
    core.on_view(view);
  }

  /// The peers as digits, or the reasons of the refusal.
  std::string place(int replicas, const std::string& more = {}) const {
    auto config = read_stream_config(config_text("S", more));
    REQUIRE(config);
    config->num_replicas = replicas;
    node_list peers;
    const auto why =
        place_stream(catalog, {*config, caller.cluster, view.unique_tag, view.nodes}, peers);
    if (why) return why->description.substr(std::string("no suitable peers for placement").size());
    std::string out;
    for (const raft::node_id peer : peers)
      out += std::to_string(value(peer));
    return out;
  }
};

std::string tagged(const std::string& tags) { return R"(,"placement":{"tags":[)" + tags + "]}"; }

} // namespace

TEST_CASE("placement: replicas and first leaders are spread evenly") {
  meta_leader f(5);
  for (int i = 0; i < 20; ++i)
    REQUIRE(f.create("S" + std::to_string(i), R"(,"num_replicas":3)") == 0);
  for (const heard_node& node : f.view.nodes) {
    const node_load load = f.catalog.load_of(node.id);
    CHECK(load.groups == 12);
    CHECK(std::abs(load.first_peer_of - 4) <= 1);
  }
}

TEST_CASE("placement: a stream with one replica goes to the node with the fewest streams") {
  placing f({node_up(1), node_up(2), node_up(3)});
  f.commit(assignment(10, "T", nodes({1})));
  f.commit(assignment(11, "U", nodes({3})));
  CHECK(f.place(1) == "2");
}

TEST_CASE("placement: a majority has to be up, and a node that is down does not lead") {
  placing f({node_up(1), node_up(2), node_up(3)});
  f.view.nodes[0].is_up = false;
  CHECK(f.place(3) == "231");
  CHECK(f.place(2) == "23");
  f.view.nodes.erase(f.view.nodes.begin() + 1); // not heard since the start
  CHECK(f.place(3) == ", peer offline");
  CHECK(f.place(2) == ", peer offline");
  CHECK(f.place(1) == "3");
  CHECK(f.place(4).empty());
}

TEST_CASE("placement: tags select and exclude, whatever their case") {
  placing f({node_up(1, {"ssd", "!jetstream"}), node_up(2, {"SSD", "eu"}), node_up(3, {"ssd"})});
  CHECK(f.place(2, tagged(R"("ssd")")) == "23");
  CHECK(f.place(1, tagged(R"("ssd","!EU")")) == "3");
  CHECK(f.place(3) == ", exclude tag set");
  CHECK(f.place(2, tagged(R"("eu")")) == ", exclude tag set, tags not matched ['eu']");
  CHECK(f.place(2, tagged(R"("!eu")")) == ", exclude tag set, tags excluded ['eu']");
}

TEST_CASE("placement: the unique tag keeps replicas apart, unless the stream names it") {
  placing f({node_up(1, {"az:a"}), node_up(2, {"az:a"}), node_up(3, {"az:b"}), node_up(4)});
  f.view.unique_tag = "az:";
  CHECK(f.place(2) == "13");
  CHECK(f.place(3) == ", server tag not unique");
  CHECK(f.place(2, tagged(R"("az:a")")) == "12");
}

TEST_CASE("placement: a stream stays in one cluster, the client's if that has the nodes") {
  placing f({node_up(1, {}, "west"), node_up(2, {}, "west"), node_up(3)});
  CHECK(f.place(1) == "3");
  CHECK(f.place(2) == "12");
  CHECK(f.place(3).empty());
  CHECK(f.place(1, R"(,"placement":{"cluster":"west"})") == "1");
  CHECK(f.place(2, R"(,"placement":{"cluster":"east"})").empty());
}

TEST_CASE("placement: a node at its limit takes no replica of that kind") {
  placing f({node_up(1), node_up(2)});
  f.view.nodes[0].is_disk_full = true;
  SECTION("in use") { f.view.nodes[1].is_memory_full = true; }
  SECTION("of zero") { f.view.nodes[1].memory_room = 0; }
  CHECK(f.place(1) == "2");
  CHECK(f.place(1, R"(,"storage":"memory")") == "1");
  CHECK(f.place(2, R"(,"storage":"memory")") == ", insufficient storage");
}

TEST_CASE("placement: max_bytes has to fit beside the reservations of its kind") {
  placing f({node_up(1)});
  f.view.nodes[0].disk_room = f.view.nodes[0].memory_room = 100;
  f.commit(assignment(10, "T", nodes({1}), R"(,"max_bytes":60)"));
  CHECK(f.place(1, R"(,"max_bytes":40)") == "1");
  CHECK(f.place(1, R"(,"max_bytes":41)") == ", insufficient storage");
  CHECK(f.place(1, R"(,"max_bytes":100,"storage":"memory")") == "1");
}
