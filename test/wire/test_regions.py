"""One JetStream cluster over gateways, and leaf clusters that extend their hub's or have their own."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import pub, wait_until
from harness.consumers import seqs
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.regions import PATIENCE, RegionCase
from harness.reload_case import troupe_only
from harness.replica_case import Caller

FAR = 0.1  # seconds, each way


class Moves(RegionCase):
    def publish(self, node: Node, done: threading.Event) -> list[int]:
        """With five in flight, and without a repeat: a failed publish shows."""
        a, stored, sent = Caller(self, node.server), [], 0
        while not done.is_set() or len(stored) < sent:
            if not done.is_set() and sent - len(stored) < 5:
                sent += 1
                a.c.send(pub("s.load", node.name, f"{a.inbox}.{sent}"))
            else:
                stored.append(json.loads(a.parts(a.c.read_op())[1])["seq"])
        return stored

    def move_under_load(self, origin: list[Node], goal: list[Node]) -> None:
        a, done = self.at(origin[0]), threading.Event()
        first = a.store("s.a", "first")
        a.consumer(filter_subject="s.a")
        self.at(goal[0]).store("s.a", "second")
        a.ask(self.reader(origin[1]).pull().next().reply, "+ACK")
        with ThreadPoolExecutor() as pool:
            publishers = [pool.submit(self.publish, node, done) for node in (origin[0], goal[0])]
            try:
                self.send_to(a, "S", goal)
            finally:
                done.set()
            stored = sorted(seq for one in publishers for seq in one.result())
        self.assertEqual(stored, list(range(first + 2, first + 2 + len(stored))))
        self.assertEqual(seqs(self.reader(goal[1]).drain()), [first + 1])


@troupe_only
class SuperCluster(Moves):
    def begin(self, delay: float = 0) -> list[list[Node]]:
        west, east = self.regions(west=3, east=3)
        self.add_gateways(west, east)
        self.between(west, east, "delay", delay)
        self.start_regions(west, east)
        return [west, east]

    def test_streams_are_placed_and_move_over_a_distance(self) -> None:
        west, east = self.begin(FAR)
        self.assertEqual([self.make(west[0], "S")["name"], self.make(east[0], "E")["name"],
                          self.make(west[0], "FAR", placement={"cluster": "east"})["name"]], ["west", "east", "east"])
        self.assertEqual(self.at(west[0]).publish("far.a")["seq"], 1)
        self.assertEqual(code(self.at(west[0]).api("STREAM.CREATE.NO", {"name": "NO", "placement": {"cluster": "north"}})), 10005)
        self.move_under_load(west, east)

    def test_a_region_that_is_cut_off_serves_its_streams_and_mirrors(self) -> None:
        west, east = self.begin()
        w, e = self.at(west[0]), self.at(east[0])
        self.make(west[0], "S", allow_direct=True)
        self.make(east[0], "M", mirror={"name": "S"}, mirror_direct=True, allow_direct=True)
        leader = self.named(self.make(east[0], "E")["leader"])

        def reads(a: Caller, body: bytes, stream: str) -> None:
            wait_until(lambda: (got := a.ask("$JS.API.DIRECT.GET.S.s.a"))[1] == body and f"Nats-Stream: {stream}".encode() in got[0],
                       f"{body!r} from {stream}", PATIENCE)

        w.store("s.a", "before")
        reads(w, b"before", "S")
        reads(e, b"before", "M")
        self.assertEqual([[one["name"] for one in a.api("STREAM.INFO.S")["alternates"]] for a in (w, e)], [["S", "M"], ["M", "S"]])
        self.between(west, east, "silence")
        w.store("s.a", "meanwhile")
        self.assertEqual(e.ask("$JS.API.DIRECT.GET.S.s.a")[1], b"before")
        wait_until(lambda: not any(node.meta().get("leader") for node in west + east), "the end of the meta leader")
        other = next(node for node in east if node is not leader)
        self.kill(leader)
        e = self.at(other)
        self.assertEqual(e.store("e.a"), 1)
        e.consumer(stream="E")
        self.assertEqual(seqs(self.reader(other).drain("E.C")), [1])
        self.assertEqual(code(e.api("STREAM.CREATE.NEW", {"name": "NEW"})), 10008)
        leader.start()
        wait_until(lambda: all(peer["current"] for peer in self.group("E", other)["replicas"]), "the restarted replica")
        self.between(west, east)
        self.await_one_cluster(west + east)
        reads(e, b"meanwhile", "M")


@troupe_only
class Extension(Moves):
    def test_a_leaf_cluster_joins_its_hub_and_does_not_vote(self) -> None:
        hub, edge = self.regions(hub=3, edge=3)
        self.add_leaf(hub, edge, "SYS", "A")
        self.between(hub, edge, "delay", FAR)
        for node in edge:
            node.start()
        wait_until(lambda: "extension_hint: no_extend" in json.dumps(edge[0].server.json("/statusz")) + edge[0].trouble(), "the wait")
        for node in hub:
            node.start()
        self.await_one_cluster(hub + edge)
        wait_until(lambda: all(node.meta()["cluster_size"] >= 3 for node in hub + edge), "the news of the last voter", PATIENCE)
        self.assertEqual({(node.meta()["leader"][:3], node.meta()["cluster_size"]) for node in hub + edge}, {("hub", 3)})
        h, e = self.at(hub[0]), self.at(edge[0])
        self.assertEqual([self.make(edge[0], "E")["name"], self.make(edge[0], "S", placement={"cluster": "hub"})["name"],
                          self.make(hub[0], "M", mirror={"name": "E"})["name"]], ["edge", "hub", "hub"])
        h.store("e.a", "from the hub")
        self.assertEqual(h.bodies("E"), {1: b"from the hub"})
        self.assertEqual([one["config"]["name"] for one in e.api("STREAM.LIST")["streams"]], ["E", "M", "S"])
        self.move_under_load(hub, edge)

        self.between(hub, edge, "cut")
        self.kill(hub[2])
        self.make(hub[0], "NEW", num_replicas=1)
        e.store("e.a", "alone")
        self.between(hub, edge)
        wait_until(lambda: h.bodies("M") == {1: b"from the hub", 2: b"alone"}, "the mirror", PATIENCE)
        self.assertTrue(h.insist("$JS.API.STREAM.DELETE.E")["success"])
        wait_until(lambda: all(node.server.json("/jsz")["streams"] == 1 for node in edge), "the deletion", PATIENCE)
        self.assertEqual(code(e.insist("$JS.API.STREAM.INFO.E")), 10059)

    def test_a_single_leaf_node_joins_by_its_hint_and_brings_its_streams(self) -> None:
        hub, edge = self.regions(hub=3, edge=1)
        self.add_leaf(hub, edge, "SYS")
        self.start_regions(hub)
        edge[0].start()
        edge[0].server.wait_log("JetStream not extended")
        self.make(edge[0], "E", num_replicas=1)
        self.at(edge[0]).store("e.a", "kept")
        self.assertEqual(code(self.at(hub[0]).api("STREAM.INFO.E")), 10059)
        edge[0].stop()
        self.set_jetstream(edge, "extension_hint: will_extend")
        edge[0].start()
        self.await_one_cluster(hub + edge)
        wait_until(lambda: "error" not in self.at(hub[0]).api("STREAM.INFO.E"), "the adoption")
        self.assertEqual(self.at(hub[0]).bodies("E"), {1: b"kept"})  # the account has no leaf connection
        self.assertEqual(self.make(hub[0], "FAR", num_replicas=1, placement={"cluster": "edge0"})["leader"], "edge0")

    def test_a_leaf_cluster_with_streams_stays_apart(self) -> None:
        hub, edge = self.regions(hub=2, edge=2)
        self.start_regions(edge)
        self.make(edge[0], "S", num_replicas=2)
        self.add_leaf(hub, edge, "SYS")
        self.start_regions(hub)
        for node in edge:
            node.reload(node.config)
        edge[0].server.wait_log("this side has a JetStream of its own")
        self.make(hub[0], "S", num_replicas=2)
        self.assertEqual([self.at(side[0]).store("s.a") for side in (hub, edge)], [1, 1])
        self.assertEqual([node.problems() for node in hub + edge], [[]] * 4)
        self.assertTrue(self.at(edge[0]).api("STREAM.DELETE.S")["success"])
        for node in edge:
            node.stop()
        self.start_regions(edge)
        self.assertEqual(code(self.at(edge[0]).insist("$JS.API.STREAM.INFO.S")), 10059)

    def stay_apart(self, hub: list[Node], edge: list[Node]) -> None:
        self.start_regions(hub)
        self.make(hub[0], "H", num_replicas=2)
        self.start_regions(edge)
        self.make(edge[-1], "E", num_replicas=2)
        self.assertEqual([self.at(side[0]).api("STREAM.NAMES")["streams"] for side in (hub, edge)], [["H"], ["E"]])

    def test_a_hub_refuses_by_its_hint(self) -> None:
        hub, edge = self.regions(hub=2, edge=2)
        self.set_jetstream(hub, "extension_hint: no_extend")
        self.add_leaf(hub, edge, "SYS")
        self.stay_apart(hub, edge)

    def test_a_hub_refuses_by_permissions(self) -> None:
        hub, edge = self.regions(hub=2, edge=2)
        for node in hub:
            node.config = node.config.replace("password: sys}", 'password: sys, permissions: {publish: {deny: "$NRG.>"}}}')
        self.add_leaf(hub, edge, "SYS")
        self.stay_apart(hub, edge)

    def test_a_leaf_cluster_with_one_remote_stays_apart(self) -> None:
        hub, edge = self.regions(hub=2, edge=2)
        self.add_leaf(hub, edge[:1], "SYS")
        self.stay_apart(hub, edge)

    def test_a_leaf_cluster_with_a_domain_of_its_own(self) -> None:
        hub, edge = self.regions(hub=3, edge=3)
        self.set_jetstream(hub, "domain: hub")
        self.set_jetstream(edge, "domain: edge")
        self.add_leaf(hub, edge, "SYS", "A")
        self.between(hub, edge, "delay", FAR)
        self.start_regions(hub)
        self.start_regions(edge)
        h, e = self.at(hub[0]), self.at(edge[0])
        leader = self.named(self.make(edge[0], "E")["leader"])
        self.make(hub[0], "M", mirror={"name": "E", "external": {"api": "$JS.edge.API"}})
        e.store("e.a", "before")
        wait_until(lambda: h.bodies("M") == {1: b"before"}, "the mirror", PATIENCE)
        self.assertEqual(h.insist("$JS.edge.API.STREAM.NAMES")["streams"], ["E"])
        self.between(hub, edge, "cut")
        self.kill(leader)
        other = next(node for node in edge if node is not leader)
        self.at(other).store("e.a", "alone")
        self.make(other, "NEW", num_replicas=2)
        self.between(hub, edge)
        wait_until(lambda: h.bodies("M") == {1: b"before", 2: b"alone"}, "the mirror", PATIENCE)


if __name__ == "__main__":
    unittest.main()
