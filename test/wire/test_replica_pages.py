"""A JetStream cluster in /jsz, /raftz, /healthz, /statusz, /metrics and /ui, and `troupe cluster bootstrap`."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from typing import Any

from harness import Server, browser, pub, wait_until
from harness.jetstream import Asker
from harness.openmetrics import parse
from harness.peer import nats_tool
from harness.reload_case import troupe_only
from harness.replica_case import ReplicaCase
from harness.server import free_port, run_binary
from harness.status_case import StatusCase, problems

NO_LEADER = "JetStream has not established contact with a meta leader"


def health(server: Server, query: str = "") -> tuple[int, Any]:
    status, _, body = server.http("/healthz" + query)
    return status, json.loads(body)


def streams(server: Server, query: str) -> list[Any]:
    return server.json(f"/jsz?streams=1&{query}")["account_details"][0].get("stream_detail", [])


def metric(server: Server, name: str, **labels: str) -> Any:
    return parse(server.http("/metrics")[2].decode())[f"troupe_{name}"]["samples"].get(tuple(labels.items()))


class PagesCase(StatusCase):
    def setUp(self) -> None:
        super().setUp()
        self.ports = {name: free_port() for name in "abc"}
        self.stores = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-pages-"))
        self.nodes: dict[str, Server] = {}

    def start(self, name: str, dials: str = "abc") -> Server:
        routes = json.dumps([f"nats://127.0.0.1:{self.ports[other]}" for other in dials])
        self.nodes[name] = Server(monitor=True, config=f"""server_name: {name}
            accounts {{ $SYS {{ users: [{{user: sys, password: p}}] }} }}
            jetstream {{ store_dir: "{self.stores}/{name}" }}
            cluster {{ name: west, listen: "127.0.0.1:{self.ports[name]}", routes: {routes} }}""")
        self.addCleanup(self.nodes[name].kill)
        return self.nodes[name]

    def wait_healthy(self) -> None:
        wait_until(lambda: all(health(node)[0] == 200 for node in self.nodes.values()), "healthy nodes")

    def found(self, server: Server) -> tuple[int, str]:
        done = run_binary("cluster", "bootstrap", str(server.pid))
        return done.returncode, (done.stdout + done.stderr).decode()


class ThreeNodes(PagesCase):
    def setUp(self) -> None:
        super().setUp()
        for name in "abc":
            self.start(name)
        self.wait_healthy()
        self.js = Asker(self, self.nodes["a"])
        self.leader = self.js.create("S", subjects=["s"], num_replicas=3)["cluster"]["leader"]
        self.followers = sorted(set("abc") - {self.leader})
        self.js.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}})
        self.js.publish("s", "one")
        wait_until(lambda: all(node.json("/jsz")["messages"] == 1 for node in self.nodes.values()), "the message everywhere")
        self.wait_healthy()

    def test_only_leaders_count_as_leaders(self) -> None:
        meta_leader = self.nodes["a"].json("/jsz")["meta_cluster"]["leader"]
        system = Asker(self, self.nodes["a"], user="sys", **{"pass": "p"})
        groups = set()
        for name, node in self.nodes.items():
            page, leads = node.json("/jsz?raft=1"), int(name == self.leader)
            self.assertEqual([page.get(f, 0) for f in ("streams", "consumers", "streams_leader", "consumers_leader", "ha_assets")],
                             [1, 1, leads, leads, 2])
            for meta in page["meta_cluster"], node.json("/varz")["jetstream"]["meta"]:
                self.assertEqual([meta[f] for f in ("name", "leader", "cluster_size", "quorum_needed")], ["west", meta_leader, 3, 2])
                self.assertEqual({r["name"] for r in meta["replicas"]}, set("abc") - {name})
            statsz = system.publish(f"$SYS.REQ.SERVER.{page['server_id']}.STATSZ")["statsz"]["jetstream"]["meta"]
            self.assertEqual((statsz["leader"], "replicas" in statsz), (meta_leader, name == meta_leader))
            self.assertEqual(node.http("/jsz?leader-only=1")[0] == 200, name == meta_leader)
            self.assertEqual(len(streams(node, "stream-leader-only=1")), leads)
            self.assertEqual(b'consumer="C"' in node.http("/metrics")[2], bool(leads))
            (stream,) = streams(node, "raft=1&consumers=1")
            self.assertEqual(stream["stream_raft_group"], stream["cluster"]["raft_group"])
            groups.add((stream["stream_raft_group"], stream["consumer_raft_groups"][0]["raft_group"]))
            status = node.json("/statusz")
            self.assertEqual((status["jetstream"]["consumers"], status["jetstream"]["cluster"]),
                             (1, {"meta_leader": meta_leader, "servers": 3, "servers_down": 0}))
        self.assertEqual(len(groups), 1)
        self.assertEqual(self.js.api("INFO")["consumers"], 1)
        self.assertEqual(system.publish("$SYS.REQ.SERVER.PING.JSZ", {"leader_only": True})["server"]["name"], meta_leader)

    def test_groups_and_the_lag_of_a_follower(self) -> None:
        leader, late = self.nodes[self.leader], self.followers[1]
        name = self.js.api("STREAM.INFO.S")["cluster"]["raft_group"]
        groups = {at: node.json(f"/raftz?acc=$G&group={name}")["$G"][name] for at, node in self.nodes.items()}
        for at, group in groups.items():
            self.assertEqual([group[f] for f in ("state", "leader", "size", "quorum_needed")],
                             ["LEADER" if at == self.leader else "FOLLOWER", groups[self.leader]["id"], 3, 2])
            self.assertEqual({peer: one["name"] for peer, one in group["peers"].items()}, {groups[n]["id"]: n for n in groups if n != at})
            self.assertEqual(metric(self.nodes[at], "stream_leader", account="$G", stream="S"), at == self.leader)
        self.assertEqual([sum(metric(node, "raft_groups", role=role) for node in self.nodes.values())
                          for role in ("leader", "follower", "leaderless")], [2, 4, 0])
        self.assertEqual(sum(metric(node, "raft_meta_leader") for node in self.nodes.values()), 1)
        self.assertGreaterEqual(metric(leader, "raft_elections_won"), 1)
        self.assertEqual([list(leader.json("/raftz")["$SYS"]), leader.json("/raftz?acc=nope"), leader.json("/raftz?group=x")], [["_meta_"], {}, {}])
        system = Asker(self, leader, user="sys", **{"pass": "p"})
        self.assertEqual(list(system.publish("$SYS.REQ.SERVER.PING.RAFTZ", {"account": "$G"})["data"]["$G"]), [name])

        def lag() -> Any:
            return metric(leader, "stream_replica_lag_entries", account="$G", stream="S")

        wait_until(lambda: lag() == 0, "all acks")
        self.nodes.pop(late).kill()
        js = Asker(self, leader)
        for _ in range(5):
            js.publish("s")
        wait_until(lambda: metric(leader, "raft_peer_up", peer=late) == 0, "a peer that is down")
        group = leader.json("/raftz?acc=$G")["$G"][name]
        self.assertEqual([lag(), leader.json("/actorz")["raft"]["groups"][1]["lag"],
                          group["committed"] - group["peers"][groups[late]["id"]]["last_replicated_index"]], [5] * 3)
        self.assertGreaterEqual(metric(leader, "raft_peer_lag_entries", peer=late), 5)
        self.assertGreaterEqual(metric(leader, "raft_peer_groups_behind", peer=late), 1)
        self.start(late)
        wait_until(lambda: lag() == metric(leader, "raft_peer_groups_behind", peer=late) == 0, "the catch-up")

    @unittest.skipUnless(nats_tool(), "no nats tool")
    def test_the_nats_tool_reports_and_moves_the_meta_leader(self) -> None:
        def nats(*args: str) -> str:
            done = subprocess.run([str(nats_tool()), "-s", f"sys:p@127.0.0.1:{self.nodes['a'].port}", "server", *args], check=False,
                                  capture_output=True, text=True, timeout=60, env={"HOME": self.stores})
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr + "".join(node.log()[-1500:] for node in self.nodes.values()))
            return done.stdout

        # The tool takes the number of servers from the first STATSZ answer.
        system = Asker(self, self.nodes["a"], user="sys", **{"pass": "p"})
        subjects = [f"$SYS.REQ.SERVER.{node.json('/varz')['server_id']}.STATSZ" for node in self.nodes.values()]
        wait_until(lambda: all(system.publish(one)["statsz"]["active_servers"] == 3 for one in subjects), "the heartbeats of all")
        before = self.nodes["a"].json("/jsz")["meta_cluster"]["leader"]
        self.assertRegex(nats("report", "jetstream", "3"), rf"(?s)│ {before}\* .*RAFT Meta Group")
        nats("cluster", "step-down")
        wait_until(lambda: self.nodes["a"].json("/jsz")["meta_cluster"].get("leader") not in (None, before), "another meta leader")

    def test_without_a_quorum(self) -> None:
        last = self.nodes[self.followers[0]]
        self.nodes.pop(self.followers[1]).kill()
        self.assertEqual(self.problem(last, "jetstream_peer_down")["link"], self.followers[1])
        self.assertEqual(problems(last, "no_meta_leader", "resolved") + problems(last, "no_meta_leader"), [])
        self.wait_healthy()
        self.nodes.pop(self.leader).kill()
        self.assertIn("2 of its 3 servers are out of reach", self.problem(last, "no_meta_leader")["reason"])
        self.assertEqual(self.problem(last, "no_stream_leader")["stream"], "S")
        wait_until(lambda: metric(last, "raft_quorum_losses") == metric(last, "raft_groups", role="leaderless") == 2, "two lost quorums")
        for query in "", "?js-meta-only=1":
            self.assertEqual(health(last, query), (503, {"status": "unavailable", "error": NO_LEADER}))
        self.assertEqual(health(last, "?details=1")[1]["errors"][-1], {"type": "JETSTREAM", "error": NO_LEADER})
        self.assertEqual([health(last, f"?js-{what}-only=1")[0] for what in ("server", "enabled")], [200, 200])
        self.assertIn(b"Replicas   on 3 servers, 2 down; no meta leader", run_binary("status", str(last.monitor_port)).stdout)
        self.start(self.leader)
        self.wait_healthy()
        wait_until(lambda: not problems(last, "no_stream_leader") + problems(last, "no_meta_leader"), "the problems to end")

    def test_an_empty_disk_loses_only_the_stream_without_replicas(self) -> None:
        home = self.js.create("LONE")["cluster"]["leader"]
        self.nodes[home].kill()
        shutil.rmtree(f"{self.stores}/{home}")
        self.start(home)
        self.wait_healthy()
        self.assertEqual(self.problem(self.nodes[home], "stream_started_empty")["stream"], "LONE")
        self.assertEqual(self.nodes[home].json("/jsz")["messages"], 1)
        self.nodes[home].kill()
        self.start(home)
        self.wait_healthy()
        (lasting,) = problems(self.nodes[home], "stream_started_empty")
        os.remove(lasting["reason"].split()[-1])
        wait_until(lambda: not problems(self.nodes[home], "stream_started_empty"), "the problem to end")

    def test_the_dashboard_of_a_follower(self) -> None:
        browser.require()
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{self.nodes[self.followers[0]].monitor_port}/ui")
            page.shows("#nodes", "3 of 3 servers are up; the meta leader is", "Protocol level 3.")
            release = self.nodes[self.leader].json("/statusz")["version"]
            for name in self.nodes:
                page.shows("#nodes tr", f"{name}\t", f"\t{release}\t")
            page.wait("!document.getElementById('upgrade')", "no pending upgrade")
            page.save("replicas")
            page.follow("Streams")
            page.shows("#table", f"follows {self.leader}")
            page.follow("Consumers")
            page.shows("#table", f"\t1\tpull, on {self.leader}")
            self.assertEqual(page.events, [])

    def test_the_dashboard_has_the_streams_of_other_servers(self) -> None:
        browser.require()
        name = "<b&'LONE"
        home = self.js.create(name, subjects=["lone"])["cluster"]["leader"]
        for _ in range(17):
            self.js.publish("lone", "x")
        here = self.leader if home != self.leader else self.followers[0]
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{self.nodes[here].monitor_port}/ui#streams")
            page.shows("#table", name, f"on {home}", "lone", "17", ", ".join(n + "*" * (n == self.leader) for n in "abc"))
            page.save("cluster-streams")
            page.follow(name)
            page.shows("main", "no replica", "17 messages", f"The dashboard of {home}")
            page.save("cluster-stream-elsewhere")
            self.nodes.pop(home).kill()
            page.follow("Streams")
            page.shows("#table", "no leader", f"{home} (down)", "17")
            page.save("cluster-streams-down")
            page.value("location.hash = '#stream?acc=$G&name=S'")
            page.shows("main", f"{here} (this one)", "leader", "down")
            page.save("cluster-stream")
            self.assertEqual(page.events, [])


class Founding(PagesCase):
    def test_the_operator_ends_the_wait(self) -> None:
        a, b = self.start("a"), self.start("b")
        awaited = f"127.0.0.1:{self.ports['c']}"
        wait_until(lambda: str(self.ports["b"]) not in health(a)[1].get("error", ""), "a route to b")
        self.assertIn(awaited, self.problem(a, "cluster_waiting")["reason"])
        self.assertRegex(health(a)[1]["error"], f"^{NO_LEADER}: it waits for a connection to .*{awaited}")
        self.assertEqual(health(a, "?js-server-only=1")[0], 200)
        code, text = self.found(a)
        self.assertEqual((code, awaited in text), (0, True), text)
        self.wait_healthy()
        self.assertEqual(b.json("/jsz")["meta_cluster"]["cluster_size"], 2)
        self.assertEqual(self.found(b), (1, "troupe cluster: refused, nothing has changed: the server is in a JetStream cluster already\n"))

    def test_a_single_node_is_healthy_and_has_nothing_to_found(self) -> None:
        a = self.start("a", "")
        self.wait_healthy()
        self.assertNotIn("meta_cluster", a.json("/jsz?leader-only=1"))
        self.assertIn("waits for no other one", self.found(a)[1])
        self.assertIn("has no JetStream", self.found(self.node())[1])
        self.assertEqual([run_binary("cluster", *args).returncode for args in ([], ["fund"], ["-h"])], [2, 2, 0])

    def test_two_clusters_with_streams(self) -> None:
        for name in "ab":
            node = self.start(name, "c")
            wait_until(lambda node=node: self.found(node)[0] == 0, "the end of the wait")
            self.wait_healthy()
            Asker(self, node).create(name)
        self.start("c")
        # c may join b's cluster, and reach a before b does
        wait_until(lambda: "other one are b" in self.problem(self.nodes["a"], "cluster_conflict")["reason"], "the conflict with b")


@troupe_only
class LargeNode(ReplicaCase):
    def test_its_survey_counts_followers_and_finds_their_problems(self) -> None:
        nodes = self.form()
        a = self.at(nodes[0])
        a.c.send(b"".join(pub(f"$JS.API.STREAM.CREATE.S{n}", json.dumps({"name": f"S{n}", "num_replicas": 3, "storage": "memory"}))
                          for n in range(200)))
        wait_until(lambda: a.insist("$JS.API.STREAM.NAMES")["total"] == 200, "the streams")
        for n in range(6):
            wait_until(lambda n=n: a.insist(f"$JS.API.STREAM.INFO.S{n}").get("cluster", {}).get("leader"), "a leader")
            a.consumer(stream=f"S{n}")
        for node in nodes:
            wait_until(lambda n=node: [n.server.json("/statusz")["jetstream"][key] for key in ("streams", "consumers")] == [200, 6], "the counts", 30)
        self.kill(*nodes[1:])
        wait_until(lambda: "no_stream_leader" in nodes[0].problems(), "the problem", 40)


if __name__ == "__main__":
    unittest.main()
