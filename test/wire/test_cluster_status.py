"""One view of a cluster: `/statusz?cluster=1`, `/clientz`, and `troupe status`."""

import json
import shutil
import signal
import unittest

from harness import Server, free_port, pub, run_binary, wait_until
from harness.cluster_case import cluster_url
from harness.peer import recent_go_server
from harness.replica_case import ReplicaCase
from harness.server import is_troupe, server_binary
from harness.status_case import LOGIN, USERS, StatusCase
from test_monitor_login import ask, basic

MIB = 1 << 20


def whole(server):
    return server.json("/statusz?cluster=1")["cluster_status"]


def causes(server):
    return [(p["kind"], p["servers"]) for p in whole(server)["problems"]]


def status(server, *flags):
    done = run_binary("status", str(server.monitor_port), *flags)
    return done.returncode, (done.stdout + done.stderr).decode()


def clients(server, query=""):
    page = server.json("/clientz?" + query)
    return [(c["server_name"], c.get("name")) for c in page["connections"]], page["total"]


@unittest.skipUnless(is_troupe(server_binary()), "the Go server has no /statusz")
class JetStream(ReplicaCase):
    def await_addresses(self):
        """A node that was dialed first learns by its own next dial who answers at that address."""
        nodes = self.cluster.nodes
        addresses = {node.url.removeprefix("nats://") for node in nodes}
        for node in nodes:
            wait_until(lambda n=node: {link["address"] for link in n.server.json("/statusz?links=1")["links"]} <= addresses, "the addresses")

    def test_every_server_names_a_loss_and_only_the_flag_judges_the_cluster(self):
        self.form()
        home = self.stream("INVOICES", replicas=1)
        self.at(home).store("invoices.a")
        home.stop()
        shutil.rmtree(home.store)
        self.cluster.start(home)
        for node in self.others():
            wait_until(lambda n=node: ("stream_started_empty", [home.name]) in causes(n.server), f"the loss on {node}")
        other = self.others(home)[0].server
        code, text = status(other)
        self.assertEqual(code, 0, text)
        self.assertRegex(text, rf'(?s)\nCluster west: critical.*\ncritical +Stream "INVOICES".*seen by +{home.name}\n.*do +Its messages')
        self.assertEqual([status(other, "--cluster")[0], status(home.server)[0], status(other, "--cluster", "--may-stop")[0]], [3, 3, 2])
        self.assertEqual(run_binary("cluster", "status", str(other.monitor_port)).returncode, 3)

    def test_a_dead_server_is_one_problem(self):
        *alive, dead = self.form()
        self.await_addresses()
        self.kill(dead)
        for node in alive:
            wait_until(lambda n=node: {"link_down", "link_lost", "jetstream_peer_down"} <= set(n.problems()), "all three kinds")
        for node in alive:
            wait_until(lambda n=node: causes(n.server) == [("link_down", ["n0", "n1"])], "one cause")
        (cause,) = whole(alive[0].server)["problems"]
        self.assertEqual((cause["link"], {p["kind"] for p in cause["also"]}), (dead.name, {"jetstream_peer_down", "link_lost"}))
        self.assertIn("Cluster west: critical, 1 problem on 3 servers\n", status(alive[0].server)[1])
        alive[0].stop()
        alive[0].start()
        wait_until(lambda: "link_down" in alive[0].problems(), "the route that it has never had")
        wait_until(lambda: [p["servers"] for p in whole(alive[0].server)["problems"] if p["kind"] == "link_down"] == [["n0", "n1"]], "one cause again")

    def test_a_restart_by_lame_duck_mode_is_no_problem_but_a_later_crash_is(self):
        *others, planned = self.form()
        self.await_addresses()
        seen = others[0].server
        planned.server.signal(signal.SIGUSR2)
        planned.server.wait_log("Server Exiting")
        planned.kill()
        wait_until(lambda: [(w["kind"], w["server"]) for w in whole(seen)["under_way"]] == [("away", planned.name)], "the absence")
        self.assertIn("has left by lame duck mode", status(seen)[1])
        self.cluster.start(planned)
        self.await_addresses()
        for node in self.others():
            wait_until(lambda n=node: (whole(n.server)["status"], whole(n.server)["under_way"]) == ("ok", []), f"calm on {node}")
            self.assertEqual([p["kind"] for p in node.server.json("/statusz")["resolved"] if p["kind"] == "link_lost"], [])
        self.assertGreater(sum(link["losses"] for link in seen.json("/statusz?links=1")["links"]), 0)
        self.kill(planned)
        wait_until(lambda: causes(seen) == [("link_down", ["n0", "n1"])], "the crash")

    def test_a_refill_from_the_log_shows_its_progress_on_another_server(self):
        self.refill("file")

    def test_so_does_a_transfer(self):
        self.refill("memory")

    def refill(self, storage):
        lines = self.plan_behind_lines(["jetstream: enabled\n"] * 3)
        self.cluster.start()
        leader = self.stream(storage=storage)
        for _ in range(40):
            self.at(leader).store("s.a", "x" * (MIB // 2))
        empty = self.others(leader)[0]
        self.kill(empty)
        shutil.rmtree(empty.store)
        for line in lines:
            line.rate = 2 * MIB
        empty.start()

        def progress():
            return [w for w in whole(leader.server)["under_way"] if w["kind"] == "catch_up" and 0 < w.get("copied", 0) < w["total"]]

        (work,) = wait_until(progress, "a part of the stream")
        self.assertEqual(work["text"], f'Server "{empty.name}" is catching up on 1 stream: {100 * work["copied"] // work["total"]}% copied')
        wait_until(lambda: [w for w in progress() if w["copied"] > work["copied"]], "a larger part")
        for line in lines:
            line.rate = 0
        self.cluster.await_health()
        wait_until(lambda: not whole(leader.server)["under_way"], "the end")

    def test_the_traffic_of_clients_leaves_out_replication(self):
        nodes = self.form()
        leader = self.stream()
        self.await_current()
        a = self.at(leader)
        before = [node.server.json("/statusz") for node in nodes]
        for _ in range(50):
            a.publish("s.a", "x")
        after = [node.server.json("/statusz") for node in nodes]
        rises = [[new["client_traffic"][name] - old["client_traffic"][name] for name in ("in_msgs", "out_msgs")] for old, new in zip(before, after, strict=True)]
        self.assertEqual(sorted(rises), [[0, 0], [0, 0], [50, 50]])
        self.assertGreater(sum(new["in_msgs"] - old["in_msgs"] for old, new in zip(before, after, strict=True)), 100)
        other = self.others(leader)[0].server
        wait_until(lambda: a.publish("s.a", "x") and whole(other)["client_rates"]["in_msgs"] > 0, "a rate")


class Core(StatusCase):
    def pair(self, near="", far="", **options):
        """Returns a server with a monitoring port, and its peer "far"."""
        there = self.node(more=USERS + far, name="far", **options)
        here = self.node([there], more=USERS + near, name="near", monitor=True)
        wait_until(lambda: here.json("/statusz").get("routes") == ["far"], "the route")
        return here, there

    def test_clients_of_all_servers_are_sorted_searched_and_paged(self):
        near, far = self.pair(monitor=True)
        for n, server in enumerate([near, far, near, far]):
            self.client(server, name=f"app-{n}", **LOGIN).send(pub("a", "x") * (n + 1) + b"SUB mine 1\r\n").fence()
        everybody = [("far", "app-3"), ("near", "app-2"), ("far", "app-1"), ("near", "app-0")]
        for server in near, far:
            wait_until(lambda s=server: clients(s, "sort=msgs_from") == (everybody, 4), "all clients")
        for query, wanted in [("sort=msgs_from&offset=1&limit=2", (everybody[1:3], 4)), ("search=APP-3&limit=1", (everybody[:1], 1)),
                              ("sort=msgs_from&server=far&limit=1", (everybody[:1], 2)), ("acc=OTHER", ([], 0)), ("server=none", ([], 0))]:
            wait_until(lambda q=query, w=wanted: clients(near, q) == w, query)
        there = far.json("/connz?auth=1&subs=detail&search=app-3")
        (own,) = there["connections"]
        (told,) = wait_until(lambda: near.json(f"/clientz?auth=1&subs=detail&server=far&cid={own['cid']}")["connections"], "one client")
        for row in own, told:
            del row["uptime"], row["idle"], row["rtt"], row["last_activity"]
        self.assertEqual(told, {**own, "server_name": "far", "server_id": there["server_id"]})
        self.assertNotIn("authorized_user", wait_until(lambda: near.json("/clientz?server=far")["connections"], "the clients")[0])
        wait_until(lambda: whole(near)["connections"] == 4, "their sum")
        for query, text in [("offset=1999&limit=2", b"above 2000"), (f"offset={2**63 - 1}", b"above 2000"), ("sort=x", b"invalid sorting")]:
            code, _, body = near.http("/clientz?" + query)
            self.assertEqual(code, 400)
            self.assertIn(text, body)

    def check_withheld(self, near, far):
        self.client(far, name="private-client", **LOGIN)
        self.fail_login(far, "private-user")
        wait_until(lambda: causes(near) == [("login_failed", ["far"])], "the kind")
        page = near.json("/clientz?auth=1")
        self.assertEqual((page["connections"], page["servers"][0]), ([], {"name": "far", "state": "withheld", "total": 0}))
        self.assertNotIn("private-", status(near)[1] + json.dumps(whole(near)))

    def test_a_server_without_a_port_keeps_its_names(self):
        self.check_withheld(*self.pair())

    def test_a_server_with_a_login_keeps_its_names(self):
        self.check_withheld(*self.pair(far="identity { monitoring { login: true } }", monitor=True))

    def test_open_to_opens_no_other_server(self):
        self.check_withheld(*self.pair(near='identity { monitoring { login: true, open_to: ["127.0.0.1/32"] } }',
                                       far="identity { monitoring { login: true } }", monitor=True))

    def test_behind_a_login_all_names_show(self):
        there = self.node(more=USERS, name="far")
        guarded = USERS.replace("p}", "p}, {user: ops, password: p, roles: [ops]}") + "identity { roles { ops { monitor: true } }, monitoring { login: true } }"
        here = self.node([there], more=guarded, name="near", monitor=True)
        self.client(there, name="private-client", **LOGIN).send("SUB _INBOX.Zq4cXw7Hs2LbN9pKd3TfVa.* 1\r\n").fence()
        self.fail_login(there, "private-user")
        for path, name in [("/statusz?cluster=1", "private-user"), ("/clientz?subs=1", "private-client")]:
            self.assertEqual(here.http(path)[0], 401)
            wait_until(lambda p=path, n=name: n in ask(here, p, basic("ops", "p")).text, name)
        page = ask(here, "/clientz?subs=1", basic("ops", "p")).text
        self.assertIn("_INBOX.", page)
        self.assertNotIn("Zq4cXw7Hs2LbN9pKd3TfVa", page)

    def test_a_silent_server_fails_the_verdict(self):
        near, far = self.pair(monitor=True)
        self.assertEqual(status(near, "--cluster")[0], 0)
        far.signal(signal.SIGSTOP)
        self.addCleanup(far.signal, signal.SIGCONT)
        wait_until(lambda: whole(near).get("unheard") == ["far"], "the silence")
        code, text = status(near, "--cluster")
        self.assertEqual((code, status(near)[0]), (1, 0))
        self.assertIn("no answer from far", text)
        self.assertEqual(near.json("/clientz")["servers"][0]["state"], "no answer")

    def test_a_server_that_only_dialed_in_leaves_without_a_problem(self):
        near = self.node(name="near", monitor=True)
        far = Server(config=f'server_name: far\ncluster {{ name: west, listen: "127.0.0.1:{free_port()}", routes: ["{cluster_url(near)}"] }}')
        self.addCleanup(far.kill)
        wait_until(lambda: near.json("/statusz").get("routes") == ["far"], "the route")
        far.signal(signal.SIGUSR2)
        wait_until(lambda: not near.json("/statusz").get("routes"), "its end")
        self.assertEqual(near.json("/statusz")["problems"], [])

    @unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
    def test_a_nats_server_counts_with_its_clients(self):
        near, far = self.pair(binary=recent_go_server())
        self.client(far, **LOGIN)
        wait_until(lambda: whole(near)["connections"] == 1, "its client")
        self.assertEqual(status(near, "--cluster")[0], 0)


if __name__ == "__main__":
    unittest.main()
