"""What operators see of a cluster: /routez and the cluster's part of the other pages, also of a Go server."""

import json
import unittest
from typing import Any

from harness import browser, server_binary, wait_until
from harness.cluster_case import ClusterCase, cluster_url
from harness.leaf_case import change
from harness.openmetrics import parse
from harness.peer import recent_go_server
from harness.route_peer import RoutePeer
from harness.server import Server

ALONE = "pool_size: -1\n"  # one route to each server
ROUTE = ["rid", "remote_id", "remote_name", "did_solicit", "is_configured", "ip", "port", "start", "last_activity", "rtt", "uptime",
         "idle", "pending_size", "in_msgs", "out_msgs", "in_bytes", "out_bytes", "subscriptions"]
HOSTILE = "<img src=x>\"'\\&\u00e9"


def page_of(server: Server, path: str, key: str, whole: object) -> dict:
    """The page once its list has that many entries."""
    wait_until(lambda: len(server.json(path)[key]) == whole, f"{whole} {key} in {path}")
    return server.json(path)


class Pages:
    """The same for every server: `binary` is the one whose pages are looked at."""

    binary: str | None

    def one(self, *routes: Server, cluster: str = "", **options: Any) -> Server:
        return self.node(routes, binary=self.binary, monitor=True, cluster=ALONE + cluster, **options)

    def start_pair(self, **options: Any) -> tuple[Server, Server]:
        seed = self.one(**options)
        return seed, self.one(seed, **options)

    def route_by_hand(self, server: Server, **connect: Any) -> RoutePeer:
        peer = RoutePeer(int(server.ports["cluster"][0].rsplit(":", 1)[1]), **connect).hello()
        self.addCleanup(peer.close)
        page_of(server, "/routez", "routes", 1)
        return peer

    def test_both_ends_of_a_route(self) -> None:
        seed, second = self.start_pair()
        accepted, = page_of(seed, "/routez", "routes", 1)["routes"]
        page = page_of(second, "/routez", "routes", 1)
        dialed, = page["routes"]
        self.assertEqual(list(page), ["server_id", "server_name", "now", "num_routes", "routes"])
        self.assertEqual((page["num_routes"], page["server_name"]), (1, accepted["remote_name"]))
        for route in (accepted, dialed):
            self.assertEqual([name for name in route if name != "compression"], ROUTE)
            self.assertEqual(route["ip"], "127.0.0.1")
        self.assertEqual(dialed["remote_id"], seed.json("/varz")["server_id"])
        self.assertEqual((dialed["did_solicit"], dialed["is_configured"]), (True, True))
        self.assertEqual((accepted["did_solicit"], accepted["is_configured"]), (False, False))
        self.assertTrue(cluster_url(seed).endswith(f":{dialed['port']}"))

    def test_permissions(self) -> None:
        seed = self.one(cluster='permissions { import: foo, export: { allow: "*", deny: bar } }')
        page = seed.json("/routez")
        self.assertEqual((page["import"], page["export"]), ({"allow": ["foo"]}, {"allow": ["*"], "deny": ["bar"]}))
        route, = page_of(self.one(seed), "/routez", "routes", 1)["routes"]
        self.assertEqual((route["import"], route["export"]), (page["import"], page["export"]))

    def test_traffic_is_counted_in_both_directions(self) -> None:
        server = self.one()
        peer = self.route_by_hand(server)
        before = server.json("/varz")
        client = self.client(server)
        client.send("SUB from.peer 1\r\n").fence()
        peer.wire.send("RS+ $G to.peer\r\n" + "RMSG $G from.peer 5\r\nhello\r\n" * 3)
        for _ in range(3):
            client.expect("MSG from.peer 1 5\r\nhello\r\n")
        wait_until(lambda: server.json("/routez")["routes"][0]["subscriptions"] == 1, "the peer's subscription")
        client.send("PUB to.peer 4\r\nback\r\n" * 2).fence()
        wait_until(lambda: server.json("/routez")["routes"][0]["out_msgs"] == 2, "both messages")
        route, = server.json("/routez")["routes"]
        self.assertEqual([route[name] for name in ("in_msgs", "in_bytes", "out_bytes")], [3, 15, 8])
        after = server.json("/varz")
        grown = {name: after[name] - before[name] for name in ("in_msgs", "in_bytes", "out_msgs", "out_bytes", "in_client_msgs")}
        self.assertEqual(grown, {"in_msgs": 5, "in_bytes": 23, "out_msgs": 5, "out_bytes": 23, "in_client_msgs": 2})

    def test_subscriptions_of_the_other_server(self) -> None:
        server = self.one()
        peer = self.route_by_hand(server)
        peer.wire.send("RS+ $G one.*\r\nRS+ $G two workers 3\r\nRS+ $G two workers 4\r\nRS+ $G gone\r\nRS- $G gone\r\n")
        page = server.json("/routez")
        self.assertNotIn("subscriptions_list", page["routes"][0])
        wait_until(lambda: sorted(server.json("/routez?subs=1")["routes"][0].get("subscriptions_list", [])) == ["one.*", "two"],
                   "both subscriptions")
        route, = server.json("/routez?subs=detail")["routes"]
        self.assertEqual(route["subscriptions"], 2)
        detail = sorted(route["subscriptions_list_detail"], key=lambda sub: sub["subject"])
        common = {"msgs": 0, "cid": route["rid"]}
        self.assertEqual(detail, [{"subject": "one.*", "sid": "$G one.*", **common},
                                  {"subject": "two", "qgroup": "workers", "sid": "$G two workers", **common}])

    def test_varz(self) -> None:
        login = "authorization { user: u, password: secret }"
        seed = self.one(cluster=login)
        second = self.node([cluster_url(seed, "u:secret")], binary=self.binary, monitor=True, cluster=ALONE + login)
        page_of(second, "/routez", "routes", 1)
        wait_until(lambda: len(second.json("/varz").get("connect_urls", [])) == 2, "the other server's address for clients")
        varz = second.json("/varz")
        port = int(second.ports["cluster"][0].rsplit(":", 1)[1])
        self.assertEqual(varz["cluster"], {"name": "west", "addr": "127.0.0.1", "cluster_port": port, "auth_timeout": 2,
                                           "urls": [cluster_url(seed).split("//")[1]], "tls_timeout": 2, "pool_size": -1})
        self.assertEqual((varz["routes"], varz["remotes"]), (1, 1))
        self.assertEqual(varz["connect_urls"], [f"127.0.0.1:{server.port}" for server in (second, seed)])

    def test_compression(self) -> None:
        for server in self.start_pair(cluster="compression: s2_better"):
            route, = page_of(server, "/routez", "routes", 1)["routes"]
            self.assertEqual(route["compression"], "s2_better")

    def test_a_server_that_does_not_read_is_a_slow_consumer(self) -> None:
        server = self.one(cluster='write_deadline: "100ms"')
        self.route_by_hand(server).wire.send("RS+ $G big\r\n")
        client = self.client(server)

        def is_counted() -> bool:
            client.send("PUB big 1000000\r\n" + "x" * 1000000 + "\r\n").fence()
            varz = server.json("/varz")
            return varz["slow_consumer_stats"]["routes"] > 0 and varz["slow_consumers"] > 0

        wait_until(is_counted, "the peer to be too slow")

    def test_the_system_account_has_the_page(self) -> None:
        seed, second = self.start_pair(more="accounts { $SYS { users: [{user: sys, password: p}] } }")
        page_of(second, "/routez", "routes", 1)
        client = self.client(second, user="sys", **{"pass": "p"})
        server_id = second.json("/varz")["server_id"]
        client.send(f"SUB inbox 1\r\nPUB $SYS.REQ.SERVER.{server_id}.ROUTEZ inbox 0\r\n\r\n")
        answer = json.loads(client.read_op().split(b"\r\n", 1)[1])
        self.assertEqual(answer["server"]["cluster"], "west")
        self.assertEqual([r["remote_id"] for r in answer["data"]["routes"]], [seed.json("/varz")["server_id"]])


class Own(Pages, ClusterCase):
    binary = server_binary()

    def cluster_actor(self, server: Server) -> dict:
        actor, = [a for a in server.json("/actorz")["root"]["children"] if a["kind"] == "cluster"]
        return actor

    def test_a_missing_route_is_named(self) -> None:
        lonely = self.node(["nats://someone:secret@127.0.0.1:1"], monitor=True)
        wait_until(lambda: "last_error" in self.cluster_actor(lonely)["children"][0], "the first attempt")
        link, = self.cluster_actor(lonely)["children"]
        self.assertEqual((link["kind"], link["name"], link["state"]), ("route", "127.0.0.1:1", "connecting"))
        self.assertIn("refused", link["last_error"])
        status, _, body = lonely.http("/healthz")
        self.assertEqual((status, json.loads(body)), (200, {"status": "ok"}))
        status, _, body = lonely.http("/healthz?details=1")
        health = json.loads(body)
        self.assertEqual((status, health["status"]), (200, "ok"))
        error, = health["errors"]
        self.assertEqual(error["type"], "CONNECTION")
        self.assertTrue(error["error"].startswith("no route to 127.0.0.1:1: "), error)
        self.assertEqual(self.metric(lonely, "troupe_routes_missing"), {(): 1})

    def metric(self, server: Server, name: str) -> dict:
        return parse(server.http("/metrics")[2].decode())[name]["samples"]

    def test_a_lost_route_is_remembered(self) -> None:
        seed, second = self.start_pair()
        page_of(second, "/routez", "routes", 1)
        name = seed.json("/varz")["server_name"]
        link, = self.cluster_actor(second)["children"]
        self.assertEqual((link["name"], link["state"], link["restarts"], link["rid"] > 0), (name, "running", 0, True))
        self.joined(seed, second)  # only a route that the peer has confirmed can be lost
        seed.kill()
        wait_until(lambda: self.cluster_actor(second)["children"][0]["state"] == "connecting", "the end of the route")
        link, = self.cluster_actor(second)["children"]
        self.assertEqual((link["name"], link["restarts"]), (name, 1))
        self.assertEqual(self.metric(second, "troupe_route_losses"), {(("peer", name),): 1})
        self.assertEqual(set(self.metric(second, "troupe_actor_restarts").values()), {0})

    def test_a_removed_route_has_ended_when_the_reload_is_done(self) -> None:
        seed, second = self.start_pair()
        self.joined(seed, second)
        change(second, f'"{cluster_url(seed)}"', "")
        self.assertIn("Router connection closed: Route Removed", second.log().partition("Reloaded server configuration")[0])

    def test_the_dashboard_lists_the_links(self) -> None:
        browser.require()
        server = self.one()
        self.route_by_hand(server, name=HOSTILE)
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
            page.value("document.getElementById('tab-cluster').click()")
            page.shows("#table", HOSTILE)
            self.assertEqual(page.value("document.querySelectorAll('td img').length"), 0)
            self.assertEqual(page.events, [])

    def test_names_of_others_stay_text(self) -> None:
        server = self.node(monitor=True)
        self.route_by_hand(server, name=HOSTILE)
        self.assertEqual(server.json("/routez")["routes"][0]["remote_name"], HOSTILE)
        self.assertEqual(self.cluster_actor(server)["children"][0]["name"], HOSTILE)
        self.assertIn((("peer", HOSTILE),), self.metric(server, "troupe_route_round_trip_seconds"))


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class OfGoServers(Pages, ClusterCase):
    binary = recent_go_server()


if __name__ == "__main__":
    unittest.main()
