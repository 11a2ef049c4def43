// A second JetStream behind a leaf connection, and the servers that only look like one.
#include "actors/system/leaf_jetstreams.hpp"
#include "test/catch.hpp"

namespace troupe::leaf_jetstreams_test {
namespace {

using namespace std::chrono_literals;

struct refused_leaf {
  refused_leaf() {
    options.jetstream = word.jetstream = true;
    options.server_name = "edge0";
    options.cluster.port = 6222;
    options.leafnodes.remotes.emplace_back().account = config::system_account_of(options);
    word.server_id = "E";
    word.server_name = "hub0";
    word.cluster = "hub";
  }
  bool hears(std::chrono::seconds now) {
    return found.heard(word, {options, census, "edge", is_member}, now);
  }

  config::server_options options;
  link_census census;
  remote_word word;
  bool is_member = false;
  leaf_jetstreams found;
};

} // namespace

TEST_CASE("leaf jetstreams: a leaf node gets time to join", "[system]") {
  refused_leaf f;
  CHECK_FALSE(f.hears(10s));
  CHECK_FALSE(f.hears(17s));
  CHECK(f.found.names().empty());
  CHECK(f.hears(18s));
  CHECK(f.found.names() == std::vector<std::string>{"hub0"});
  f.found.forget("E");
  CHECK(f.found.names().empty());
}

TEST_CASE("leaf jetstreams: members, other domains and linked clusters do not count", "[system]") {
  refused_leaf f;
  f.hears(0s);
  REQUIRE(f.hears(10s));
  SECTION("a member") { f.is_member = true; }
  SECTION("apart on purpose") { f.options.js.extension = config::extension_wish::no_extend; }
  SECTION("no leaf connections") { f.options.leafnodes.remotes.clear(); }
  SECTION("a remote in another account") { f.options.leafnodes.remotes[0].account = "A"; }
  SECTION("the link can extend") { f.census.uplink = uplink_state::shared; }
  SECTION("another domain") { f.word.domain = "hub"; }
  SECTION("no JetStream there") { f.word.jetstream = false; }
  SECTION("the own cluster") { f.word.cluster = "edge"; }
  SECTION("a discovered gateway") { f.census.gateways.insert("hub"); }
  SECTION("a configured gateway") { f.options.gateway.gateways.emplace_back().name = "hub"; }
  CHECK_FALSE(f.hears(20s));
  CHECK(f.found.names().empty());
}

TEST_CASE("leaf jetstreams: a hub has a problem only if it cannot be extended", "[system]") {
  refused_leaf f;
  f.options.leafnodes.remotes.clear();
  f.options.leafnodes.port = 7422;
  f.hears(0s);
  CHECK(f.hears(10s));
  CHECK(f.found.names().empty());
  f.options.cluster.port = 0;
  CHECK(f.hears(20s));
  CHECK(f.found.names().size() == 1);
}

TEST_CASE("leaf jetstreams: a lone server reports at once, and a bounded number", "[system]") {
  refused_leaf f;
  f.options.cluster.port = 0;
  for (int i = 0; i < 100; ++i) {
    f.word.server_name = std::to_string(i);
    f.hears(0s);
  }
  CHECK(f.found.names().size() == 64);
}

} // namespace troupe::leaf_jetstreams_test
