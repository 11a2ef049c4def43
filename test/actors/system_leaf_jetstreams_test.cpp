// A second JetStream behind a leaf connection, and the servers that only look like one.
#include "actors/system/leaf_jetstreams.hpp"
#include "test/catch.hpp"

namespace troupe::leaf_jetstreams_test {
namespace {

using namespace std::chrono_literals;

struct listening_hub {
  listening_hub() {
    options.jetstream = word.jetstream = true;
    options.server_name = "hub0";
    options.cluster.port = 6222;
    options.leafnodes.port = 7422;
    word.server_id = "E";
    word.server_name = "edge0";
    word.cluster = "edge";
  }
  bool hears(std::chrono::seconds now) {
    return found.heard(word, {options, census, "hub", is_member}, now);
  }

  config::server_options options;
  link_census census;
  remote_word word;
  bool is_member = false;
  leaf_jetstreams found;
};

} // namespace

TEST_CASE("leaf jetstreams: a leaf node gets time to join", "[system]") {
  listening_hub f;
  CHECK_FALSE(f.hears(10s));
  CHECK_FALSE(f.hears(17s));
  CHECK(f.found.names().empty());
  CHECK(f.hears(18s));
  CHECK(f.found.names() == std::vector<std::string>{"edge0"});
  f.found.forget("E");
  CHECK(f.found.names().empty());
}

TEST_CASE("leaf jetstreams: members, other domains and linked clusters do not count", "[system]") {
  listening_hub f;
  f.hears(0s);
  REQUIRE(f.hears(10s));
  SECTION("a member") { f.is_member = true; }
  SECTION("another domain") { f.word.domain = "edge"; }
  SECTION("no JetStream there") { f.word.jetstream = false; }
  SECTION("the own cluster") { f.word.cluster = "hub"; }
  SECTION("a discovered gateway") { f.census.gateways.insert("edge"); }
  SECTION("a configured gateway") { f.options.gateway.gateways.emplace_back().name = "edge"; }
  CHECK_FALSE(f.hears(20s));
  CHECK(f.found.names().empty());
}

TEST_CASE("leaf jetstreams: a lone server reports at once, and a bounded number", "[system]") {
  listening_hub f;
  f.options.cluster.port = 0;
  for (int i = 0; i < 100; ++i) {
    f.word.server_name = std::to_string(i);
    f.hears(0s);
  }
  CHECK(f.found.names().size() == 64);
}

} // namespace troupe::leaf_jetstreams_test
