// What operators are told of a cluster: what happened to its links, and which are missing.
#include <string>

#include "actors/cluster/cluster_report.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::cluster;

namespace {

constexpr link_id first{1}, second{2}, third{3};

} // namespace

TEST_CASE("link history: an address where nobody answers keeps the last reason", "[cluster]") {
  links::link_history history;
  history.dialed(first, "a:1");
  history.complained(first, "connection refused");
  history.ended(first, closed_reason::client_closed);
  CHECK(history.of_link(first) == nullptr);
  REQUIRE(history.of_address("a:1") != nullptr);
  CHECK(history.of_address("a:1")->last_error == "connection refused");
  CHECK(history.of_address("a:1")->losses == 0);
}

TEST_CASE("link history: losses are those of a server, whoever dialed", "[cluster]") {
  links::link_history history;
  history.dialed(first, "a:1");
  history.admitted(first, "n2");
  CHECK(history.of_link(first)->address == "a:1");
  history.ended(first, closed_reason::stale_connection);
  history.admitted(second, "n2"); // it dialed this server
  CHECK(history.of_link(second)->losses == 1);
  history.ended(second, closed_reason::client_closed);
  CHECK(history.of_address("a:1")->losses == 2);
  CHECK(history.of_address("a:1")->server == "n2");
}

TEST_CASE("link history: a needless connection is no loss", "[cluster]") {
  links::link_history history;
  history.dialed(first, "a:1");
  history.admitted(first, "n2");
  history.ended(first, closed_reason::duplicate_route);
  CHECK(history.of_address("a:1")->losses == 0);
  CHECK(history.of_address("a:1")->last_error.empty());
}

TEST_CASE("link history: an address belongs to the server that answers there now", "[cluster]") {
  links::link_history history;
  history.dialed(first, "a:1");
  history.admitted(first, "old");
  history.ended(first, closed_reason::client_closed);
  history.dialed(second, "a:1");
  history.admitted(second, "new");
  CHECK(history.of_address("a:1")->server == "new");
  CHECK(history.of_address("a:1")->losses == 0);
}

TEST_CASE("link history: the oldest without a connection makes room", "[cluster]") {
  links::link_history history(2);
  history.admitted(first, "stays");
  history.dialed(second, "b:1");
  history.ended(second, closed_reason::client_closed);
  history.dialed(third, "c:1");
  CHECK(history.of_link(first)->server == "stays");
  CHECK(history.of_address("b:1") == nullptr);
  CHECK(history.of_address("c:1") != nullptr);
}

TEST_CASE("cluster report: links are actors below the cluster", "[cluster]") {
  const observe::wall_time now = observe::wall_now();
  observe::route_snapshot there, missing;
  there.rid = 4;
  there.remote_name = "n2";
  there.start = now - std::chrono::seconds(9);
  there.pending_bytes = 12;
  missing.address = "a:1";
  missing.losses = 2;
  missing.last_error = "refused";
  const observe::actor_snapshot root =
      as_actors({.name = "west", .port = 0, .routes = {there}, .missing = {missing}}, now);
  CHECK(root.kind == "cluster");
  REQUIRE(root.children.size() == 2);
  CHECK(root.children[0].name == "n2");
  CHECK(root.children[0].state == "running");
  CHECK(root.children[0].uptime == std::chrono::seconds(9));
  CHECK(root.children[0].link->pending_bytes == 12);
  CHECK(root.children[1].name == "a:1");
  CHECK(root.children[1].state == "connecting");
  CHECK(root.children[1].restarts == 2);
  CHECK(root.children[1].last_error == "refused");
}
