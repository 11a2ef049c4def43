#include "http/status/cluster_status.hpp"

#include "actors/links/link_history.hpp"
#include "http/endpoints/clientz.hpp"
#include "http/status/problem_causes.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

using namespace troupe;
using namespace troupe::http;

namespace {

reported_problem told_by(const char* server, const char* kind, const char* link = "") {
  reported_problem p;
  p.server = server;
  p.kind = kind;
  p.link = link;
  p.title = p.kind.starts_with("link_") ? "The route " + p.kind + link : p.kind + link;
  if (p.kind == "stuck_job") p.title = "Lane commit is stuck";
  p.severity = std::ranges::find(problem_kinds, p.kind, &problem_kind_info::name)->severity;
  return p;
}

/// Returns "kind+effects@servers" for each cause, after checking that the order of the servers
/// does not matter.
std::string causes_text(std::vector<std::string> names, const std::vector<reported_problem>& all) {
  std::string text;
  do {
    std::vector<server_problems> servers;
    for (const std::string& name : names) {
      servers.emplace_back().server = name;
      std::ranges::copy_if(all, std::back_inserter(servers.back().listed),
                           [&](const reported_problem& p) { return p.server == name; });
    }
    std::string next;
    for (const problem_cause& cause : join_by_cause(servers).causes) {
      next += (next.empty() ? "" : " ") + cause.first.kind + '+' + std::to_string(cause.also.size())
              + '@';
      for (const std::string& server : cause.servers)
        next += server;
    }
    if (!text.empty()) CHECK(next == text);
    text = next;
  } while (std::ranges::next_permutation(names).found);
  return text;
}

} // namespace

TEST_CASE("cluster status: one cause is one problem", "[http]") {
  SECTION("each dead server") {
    CHECK(causes_text({"a", "b"},
                      {told_by("a", "link_lost", "c"), told_by("a", "link_down", "c"),
                       told_by("b", "jetstream_peer_down", "c"), told_by("b", "link_down", "d")})
          == "link_down+2@ab link_down+0@b");
  }
  SECTION("a dead server that some know only by its address") {
    const auto route = [](const char* server, const char* link, const std::string& address) {
      reported_problem p = told_by(server, "link_down", link);
      p.title = "The route link to " + p.link;
      p.reason = address + ": refused";
      return p;
    };
    const reported_problem unnamed = route("a", "h:1", "h:1");
    const reported_problem missed = told_by("a", "jetstream_peer_down", "c");
    CHECK(causes_text({"a", "b"}, {unnamed, route("b", "c", "h:1")}) == "link_down+1@ab");
    CHECK(causes_text({"a"}, {unnamed, missed}) == "link_down+1@a");
    CHECK(causes_text({"a"}, {unnamed, route("a", "c", "h:2"), missed})
          == "link_down+0@a link_down+1@a");
  }
  SECTION("a server that has lost all its routes for a moment") {
    CHECK(causes_text({"a", "b", "c"},
                      {told_by("a", "link_lost", "b"), told_by("a", "link_lost", "c"),
                       told_by("b", "link_lost", "a"), told_by("c", "link_lost", "a")})
          == "link_lost+2@abc");
  }
  SECTION("two servers that have crashed and returned") {
    CHECK(causes_text({"a", "b", "c"},
                      {told_by("a", "link_lost", "b"), told_by("a", "link_lost", "c")})
          == "link_lost+0@a link_lost+0@a");
  }
  SECTION("a dead server that a stream needs") {
    reported_problem pair = told_by("b", "no_stream_leader");
    pair.reason = R"(1 of its 2 servers is out of reach: "c")";
    CHECK(causes_text({"a", "b"}, {told_by("a", "link_down", "c"), pair}) == "link_down+1@ab");
  }
  SECTION("one title with two reasons keeps both") {
    reported_problem other = told_by("b", "reload_failed");
    other.reason = "another line";
    CHECK(causes_text({"a", "b"}, {told_by("a", "reload_failed"), other}) == "reload_failed+1@ab");
  }
  SECTION("a link without a name repeats only a route") {
    reported_problem leaf = told_by("a", "link_down", "hub");
    CHECK(causes_text({"a", "b"}, {leaf, told_by("b", "link_down")}) == "link_down+0@a");
    leaf.title = "The leafnode link";
    CHECK(causes_text({"a", "b"}, {leaf, told_by("b", "link_down")})
          == "link_down+0@a link_down+0@b");
  }
}

TEST_CASE("cluster status: routes, disks and titles join their problems", "[http]") {
  SECTION("both ends of one route") {
    CHECK(causes_text({"a", "b", "c"},
                      {told_by("a", "link_down", "b"), told_by("b", "link_down", "a"),
                       told_by("a", "jetstream_peer_down", "b")})
          == "link_down+2@ab");
  }
  SECTION("a disk that hangs") {
    CHECK(causes_text({"a", "b", "c"},
                      {told_by("a", "jetstream_peer_down", "c"), told_by("c", "replica_behind"),
                       told_by("c", "stuck_job"), told_by("b", "replica_behind")})
          == "stuck_job+2@ac replica_behind+0@b");
  }
  SECTION("a lost quorum") {
    CHECK(causes_text({"a"}, {told_by("a", "no_stream_leader"), told_by("a", "no_meta_leader")})
          == "no_meta_leader+1@a");
  }
  SECTION("the same title on two servers, but not twice on one") {
    CHECK(causes_text({"a", "b"}, {told_by("a", "login_failed"), told_by("b", "login_failed"),
                                   told_by("b", "login_failed")})
          == "login_failed+0@ab login_failed+0@b");
  }
  SECTION("slow clients with one name and id on two servers stay two") {
    CHECK(causes_text({"a", "b"}, {told_by("a", "client_lagging"), told_by("b", "client_lagging")})
          == "client_lagging+0@a client_lagging+0@b");
  }
}

TEST_CASE("cluster status: unlisted effects count for their cause", "[http]") {
  server_problems a{"a",
                    {told_by("a", "no_meta_leader"), told_by("a", "no_stream_leader"),
                     told_by("a", "login_failed"), told_by("a", "login_failed")},
                    {{"no_stream_leader", 990}, {"login_failed", 7}},
                    {}};
  const joined_problems joined = join_by_cause({a});
  CHECK(joined.causes.at(0).also_unlisted == 990);
  CHECK(joined.unlisted == 7);
}

TEST_CASE("cluster status: one server's word makes an absence planned, until it complains",
          "[http]") {
  server_problems old{"a", {told_by("a", "link_lost", "c")}, {}, {"c"}};
  server_problems restarted{"b", {told_by("b", "link_down", "h:1")}, {}, {}};
  restarted.listed[0].reason = "h:1: refused";
  joined_problems joined = join_by_cause({old, restarted});
  CHECK(joined.away == std::set<std::string>{"c"});
  REQUIRE(joined.causes.size() == 1);
  CHECK(joined.causes[0].first.kind == "link_lost");
  server_problems witness = restarted;
  witness.away = {"c"};
  CHECK(join_by_cause({witness}).causes.size() == 1); // its unnamed route leads elsewhere
  old.listed.push_back(told_by("a", "link_down", "c"));
  joined = join_by_cause({old, restarted});
  CHECK(joined.away.empty());
  CHECK(joined.causes.at(0).first.kind == "link_down");
}

TEST_CASE("cluster status: a server whose names are withheld excuses no absence", "[http]") {
  json_reader reader;
  const json_value page = json_value::read(reader, R"({"away":["c"]})");
  CHECK(read_server_problems("b", page, true).away.size() == 1);
  CHECK(read_server_problems("b", page, false).away.empty());
}

TEST_CASE("cluster status: a peer's names show only on a port that is no more open", "[http]") {
  const auto state = [](const char* own_host, bool own_login, const std::string& monitor) {
    observe::node_snapshot self;
    auto options = std::make_shared<config::server_options>();
    options->identity.monitoring.login = own_login;
    self.options = options;
    self.listeners.emplace_back().kind = "http";
    self.listeners.back().host = own_host;
    link_state route;
    route.kind = "route";
    route.connections = 1;
    const std::map<std::string, std::string> answers{
        {"", R"({"data":{"problems":[],"monitor":)" + monitor + "}}"}};
    return to_text(peer_statuses(self, {route}, answers).at(0).state);
  };
  const std::string open = R"({"host":"0.0.0.0","login":false})";
  const std::string local = R"({"host":"127.0.0.1","login":false})";
  CHECK(state("0.0.0.0", false, open) == "ok");
  CHECK(state("127.0.0.1", false, local) == "ok");
  CHECK(state("0.0.0.0", false, local) == "withheld");
  CHECK(state("0.0.0.0", false, R"({"host":"0.0.0.0"})") == "withheld");
  CHECK(state("127.0.0.1", false, "null") == "withheld");
  CHECK(state("0.0.0.0", true, "null") == "ok");
}

TEST_CASE("clientz: a peer that knows no search is filtered here, and no JWT passes", "[http]") {
  clientz_options options;
  options.clients.search = "bill";
  options.clients.auth = true;
  std::vector<server_clients> servers(1);
  REQUIRE(read_clients(options,
                       R"({"data":{"total":70,"connections":[{"cid":1,"name":"shop"},
                           {"cid":2,"name":"billing","jwt":"secret","port":1e30,"start":7}]}})",
                       servers[0]));
  CHECK(servers[0].total == 1);
  const std::string page = render_clientz(options, servers, fixed_now());
  CHECK(page.contains("billing"));
  CHECK(!page.contains("shop"));
  CHECK(!page.contains("secret"));
  CHECK(!read_clients(options, R"({"error":{"code":500}})", servers[0]));
}

TEST_CASE("link history: lame duck mode explains the losses around its word", "[http]") {
  using links::link_id;
  links::link_history history;
  const auto connect = [&](std::initializer_list<unsigned> ids, const char* process = "B1") {
    for (const unsigned id : ids)
      history.admitted(link_id{id}, "b", process);
  };
  connect({1});
  history.ended(link_id{1}, closed_reason::client_closed);
  connect({2, 3});
  history.ended(link_id{2}, closed_reason::client_closed);
  history.leaves(link_id{3}, "B1");
  history.leaves(link_id{3}, "B1");
  connect({4}); // its pool was still growing
  history.ended(link_id{3}, closed_reason::client_closed);
  history.ended(link_id{4}, closed_reason::client_closed);
  CHECK(history.leavers() == std::vector<std::string>{"b"});
  connect({5, 6}, "B2");
  CHECK(history.leavers().empty());
  history.ended(link_id{5}, closed_reason::client_closed);
  CHECK(history.of_link(link_id{6})->losses == 5);
  CHECK(history.of_link(link_id{6})->planned_losses == 3);
}
