// The census of links, and the relation of other servers' JetStream to this one's.
#include <string>
#include <vector>

#include "actors/session/link_roster.hpp"
#include "protocol/raft/names.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

using census_names = std::vector<std::string>;
using peer_software = linked_server::software;

linked_server linked(std::string name, peer_software runs, bool jetstream, bool raft = false) {
  linked_server out;
  out.name = std::move(name);
  out.runs = runs;
  out.jetstream = jetstream;
  out.can_replicate = raft;
  return out;
}

config::server_options replicating_options() {
  config::server_options o;
  o.jetstream = true;
  o.server_name = "n0";
  o.cluster.port = 6222;
  return o;
}

} // namespace

TEST_CASE("census: replication needs JetStream, a name, a system account and links") {
  config::server_options o = replicating_options();
  CHECK(can_replicate(o));
  const int lack = GENERATE(0, 1, 2, 3);
  if (lack == 0) o.jetstream = false;
  if (lack == 1) o.server_name.clear();
  if (lack == 2) o.no_system_account = true;
  if (lack == 3) o.cluster.port = 0;
  CHECK_FALSE(can_replicate(o));
}

TEST_CASE("census: all routes are awaited before their supervisor reports") {
  config::server_options o = replicating_options();
  o.cluster.routes = {"nats://user:secret@n1:6222"};
  link_roster roster;
  roster.configure(o);
  CHECK(roster.census()->has_routes_to_dial);
  CHECK(roster.census()->awaited == census_names{"nats://n1:6222"});
  roster.set_routes({});
  roster.configure(o);
  CHECK(roster.census()->awaited.empty());
}

TEST_CASE("census: borders follow the peers and a reload") {
  config::server_options o = replicating_options();
  o.jetstream = false;
  link_roster roster;
  int changes = 0;
  roster.watch_borders([&] { ++changes; });
  roster.configure(o);
  link_tally routes;
  routes.servers = {{"A", linked("raft", peer_software::troupe, true, true)},
                    {"B", linked("unnamed", peer_software::troupe, true)},
                    {"D", linked("go", peer_software::nats_server, false)},
                    {"E", linked("plain go", peer_software::nats_server, false)}};
  roster.set_routes(routes);
  CHECK(roster.census()->peers_up == 4);
  CHECK(roster.census()->raft_peers == census_names{"raft"});
  CHECK(roster.census()->unfit_peers == census_names{"unnamed"});
  CHECK(changes == 0);

  roster.configure(replicating_options());
  using borders = std::map<std::string, api_border>;
  CHECK(roster.census()->borders == borders{{"B", api_border::closed}});
  CHECK_FALSE(roster.census()->hides_jetstream);

  roster.set_announced("D", announced_jetstream{true, {}});
  CHECK(
      roster.census()->borders
      == borders{{"B", api_border::closed}, {"D", api_border::closed}, {"E", api_border::hidden}});
  CHECK(roster.census()->hides_jetstream);
  roster.set_announced("D", std::nullopt);
  CHECK(changes == 2);
}

TEST_CASE("census: a member with another domain replicates, and its gates get no requests") {
  link_roster roster;
  roster.configure(replicating_options());
  link_tally routes;
  routes.servers = {{"A", linked("n1", peer_software::troupe, true, true)}};
  routes.servers["A"].domain = "hub";
  roster.set_routes(routes);
  CHECK(roster.census()->border_to("A") == api_border::closed);
  roster.set_members({{raft::node_id_of("n1")}, {}});
  CHECK(roster.census()->border_to("A") == api_border::own_gates);
  CHECK(roster.census()->raft_peers == census_names{"n1"});
}

TEST_CASE("census: only a plain server id may stand in a subject") {
  CHECK(observe::is_plain_server_id("NAb7"));
  for (const char* id : {"", "*", ">", "a.b", "a b", "a\r\n"})
    CHECK_FALSE(observe::is_plain_server_id(id));
}
