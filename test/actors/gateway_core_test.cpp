// The cores of gateways under virtual time.
#include <map>
#include <string>
#include <vector>

#include "actors/gateway/mesh_core.hpp"
#include "test/actors/gateway_script.hpp"
#include "test/catch.hpp"

namespace troupe::gateway {
namespace {

using namespace std::chrono_literals;

peer_info cluster_at(std::string name, std::vector<std::string> urls) {
  peer_info info;
  info.gateway = std::move(name);
  info.gateway_urls = std::move(urls);
  return info;
}

struct scripted_mesh final : mesh_port {
  scripted_mesh() { settings.self.gateway = "west"; }

  link_id dial(const remote_cluster&, const route_address& to) override {
    dials.push_back(std::to_string(now / 1s) + "s " + to.user + '@' + to.address);
    return last_dial();
  }
  void admit(link_id) override {}
  void close(link_id link, closed_reason, std::string_view) override { closed.push_back(link); }
  void send_info(link_id link, const peer_info& info) override { told[link] += info.gateway + ';'; }
  void gossip_to_routes(std::vector<peer_info> clusters) override { routes = std::move(clusters); }
  uint64_t random(uint64_t) override { return 0; }

  link_id last_dial() const { return link_id{dials.size()}; }
  void step() { core.on_deadline(now = std::max(now, core.deadline())); }
  void refuse_until(nanos end) {
    while (core.deadline() <= end) {
      step();
      core.on_closed(last_dial(), "refused", now);
    }
  }
  void connect(const peer_info& info) {
    step();
    core.on_introduction(last_dial(), info, now);
    core.on_pong(last_dial());
  }

  mesh_settings settings;
  mesh_core core{*this};
  nanos now{};
  std::vector<std::string> dials;
  std::vector<link_id> closed;
  std::map<link_id, std::string> told;
  std::vector<peer_info> routes;
};

using dial_list = std::vector<std::string>;
constexpr link_id inbound_link{1'000'000};

} // namespace

TEST_CASE("gateway mesh: an attempt dials each address, and the waits may grow", "[gateway]") {
  scripted_mesh m;
  m.settings.user = "own";
  m.settings.clusters = {{"east", {{"a:1", "u", "p"}, {"b:1", "", ""}}},
                         {"west", {{"w:1", "", ""}}}};
  m.core.configure(m.settings, 0s);
  m.refuse_until(1s);
  CHECK(m.dials == dial_list{"0s u@a:1", "0s own@b:1", "1s u@a:1", "1s own@b:1"});
  m.settings.connect_backoff = true;
  m.core.configure(m.settings, 1s);
  m.refuse_until(100s); // at 2, 6, 14, 30, 60 and 90
  CHECK(m.dials.size() == 16);
  CHECK(m.core.deadline() == 120s);
  m.core.on_introduction(inbound_link, cluster_at("east", {}), 100s);
  CHECK(m.core.deadline() <= 100s);
}

TEST_CASE("gateway mesh: a silent server's addresses are dialed last", "[gateway]") {
  scripted_mesh m;
  m.settings.clusters = {{"east", {{"a:1", "", ""}, {"alias:1", "", ""}, {"b:1", "", ""}}}};
  m.core.configure(m.settings, m.now);
  peer_info server = cluster_at("east", {});
  server.gateway_url = "alias:1";
  m.connect(server);
  m.now = 10s;
  m.core.avoid_server(m.last_dial(), server);
  m.core.on_closed(m.last_dial(), "stale", m.now);
  m.refuse_until(10s);
  REQUIRE(m.dials.size() == 4);
  CHECK(m.dials[0] == "0s @a:1");
  CHECK(m.dials[1] == "10s @b:1");
}

TEST_CASE("gateway mesh: a discovered cluster is given up", "[gateway]") {
  scripted_mesh m;
  const peer_info east = cluster_at("east", {"e:1"});
  m.core.configure(m.settings, 0s);
  m.core.on_route_gossip(east, 0s);
  SECTION("after connect_retries") {
    m.settings.connect_retries = 2;
    m.core.configure(m.settings, 0s);
    m.refuse_until(1h);
    CHECK(m.dials.size() == 3);
  }
  SECTION("not while it has an inbound connection") {
    m.core.on_introduction(inbound_link, east, 0s);
    m.refuse_until(2h);
    CHECK(m.core.remotes().size() == 1);
    m.core.on_closed(inbound_link, "", m.now);
    m.refuse_until(2h + 30s);
  }
  SECTION("an hour after its loss, and is no gossip meanwhile") {
    m.connect(east);
    CHECK(m.routes.size() == 1);
    m.core.on_closed(m.last_dial(), "", 0s);
    CHECK(m.routes.empty());
    m.refuse_until(59min);
    CHECK(m.core.remotes().size() == 1);
    m.core.on_introduction(inbound_link, cluster_at("north", {}), m.now);
    CHECK(m.told.empty());
    m.refuse_until(61min);
  }
  CHECK(m.core.remotes().empty());
}

TEST_CASE("gateway mesh: a refused login is a failed attempt, not a loss", "[gateway]") {
  scripted_mesh m;
  m.settings.clusters["east"] = {{"e:1", "", ""}};
  m.core.configure(m.settings, 0s);
  m.step();
  m.core.on_introduction(m.last_dial(), cluster_at("east", {"e:1"}), 0s);
  m.core.on_closed(m.last_dial(), "Authorization Violation", 0s);
  CHECK(m.core.deadline() == 1s);
  CHECK(m.core.remotes().at("east").losses == 0);
  CHECK(m.routes.empty());
}

TEST_CASE("gateway mesh: gossip is bounded, and ignored for unknown clusters", "[gateway]") {
  scripted_mesh m;
  m.settings.clusters["east"] = {{"e:1", "", ""}};
  m.core.configure(m.settings, 0s);
  m.connect(cluster_at("east", {}));
  for (const peer_info& bad : {cluster_at("west", {"w:1"}), cluster_at("a\r\nb", {"a:1"}),
                               cluster_at("a", {"no port", "a:99999"})})
    m.core.on_news(m.last_dial(), bad, 0s);
  CHECK(m.core.remotes().size() == 1);
  for (int i = 0; i < 1000; ++i)
    for (const int name : {0, i})
      m.core.on_news(m.last_dial(), cluster_at(std::to_string(name), {"h:" + std::to_string(i)}),
                     0s);
  CHECK(m.core.remotes().size() == most_clusters);
  CHECK(m.core.remotes().at("0").urls().size() == most_cluster_urls);
  m.settings.reject_unknown = true;
  m.core.configure(m.settings, 0s);
  m.core.on_news(m.last_dial(), cluster_at("north", {"n:1"}), 0s);
  CHECK(m.core.remotes().size() == 1);
  CHECK(m.closed.empty());
}

TEST_CASE("gateway core: nothing is read while a password is checked", "[gateway]") {
  scripted_gateway g(false);
  g.verdict = login_verdict::pending;
  g.feed("CONNECT {\"gateway\":\"east\",\"pass\":\"p\"}\r\nINFO {\"gateway\":\"east\"}\r\n"
         "RMSG A x 1\r\n1\r\n");
  CHECK(g.messages.empty());
  const bool is_late = GENERATE(false, true);
  g.core.on_deadline(is_late ? 2s : 1s);
  g.core.authorized(true);
  g.feed("");
  CHECK(g.messages == (is_late ? "" : "x=1"));
  CHECK((g.closed == closed_reason::authentication_timeout) == is_late);
}

TEST_CASE("gateway core: no payload is buffered before the login", "[gateway]") {
  scripted_gateway g(false);
  g.feed("RMSG A x 1000000\r\n");
  CHECK(g.closed);
}

TEST_CASE("gateway core: PINGs measure the distance and find a dead link", "[gateway]") {
  scripted_gateway g(true);
  g.feed("INFO {\"gateway\":\"east\"}\r\n", 1s);
  g.feed("PONG\r\n", 1040ms);
  CHECK(g.core.round_trip() == 40ms);
  nanos now{};
  while (!g.closed)
    g.core.on_deadline(now = g.core.deadline());
  CHECK(now <= 2s + 3 * g.settings.ping_interval);
  CHECK(g.closed == closed_reason::stale_connection);
}

TEST_CASE("gateway core: a suspected link stays while it answers within a second", "[gateway]") {
  scripted_gateway g(true);
  g.feed("INFO {\"gateway\":\"east\"}\r\n", 1s);
  nanos now = 1500ms;
  g.core.set_suspected(true, now);
  while (now < 20s) {
    g.core.on_deadline(now = g.core.deadline());
    g.feed("PONG\r\n", now);
  }
  REQUIRE(!g.closed);
  const nanos heard = now;
  while (!g.closed)
    g.core.on_deadline(now = g.core.deadline());
  CHECK(now - heard == 1500ms);
}

TEST_CASE("gateway core: the switch to interest-only mode loses nothing", "[gateway]") {
  const std::string command =
      R"(INFO {"gateway":"east","gateway_cmd_payload":"QQ==","gateway_cmd":)";
  const std::string filter = GENERATE("x", ">");
  scripted_gateway g(true);
  g.feed("INFO {\"gateway\":\"east\"}\r\nRS- A x\r\n");
  CHECK_FALSE(g.filter->may_send("A", "x", {}));
  g.feed(command + "2}\r\nRS+ A " + filter + "\r\n");
  CHECK(g.filter->may_send("A", "x", {}));
  g.feed(command + "3}\r\n");
  CHECK(g.interest == (filter == "x" ? "+x->" : "+>"));
}

} // namespace troupe::gateway
