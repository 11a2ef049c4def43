"""Messages wait for the next leader also if they come from a hub, a consumer or another account."""

import json
import signal

from harness.backup import restore, snapshot
from harness.client import pub
from harness.jetstream import Asker
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.member_case import MemberCase
from harness.regions import ACCOUNTS, RegionCase
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import wait_until
from test_replicas_holding import Steady


class FromHub(Steady, RegionCase):
    def begin(self, mappings: str = "") -> tuple[list[Node], list[Node]]:
        """The second server of the hub has no leaf connection."""
        edge, hub = self.regions(edge=3, hub=2)
        self.set_jetstream(edge, "domain: edge")
        for node in edge:
            node.config = node.config.replace("A { ", "A { " + mappings, 1)
        for node in hub:
            node.config = ACCOUNTS
        self.add_leaf(hub[:1], edge, "A")
        for node in hub:
            node.start()
        self.start_regions(edge)
        wait_until(lambda: hub[0].server.json("/leafz")["leafnodes"] == 3, "the leaf connections")
        return hub, edge

    def test_a_leader_behind_a_slow_link_steps_down_and_its_successor_dies(self) -> None:
        hub, edge = self.begin()
        self.make(edge[0], "S")
        self.lead(edge[1])
        for node in hub:
            self.at(node).store("s.a")
        self.between(hub, edge[1:2], "delay", 0.3)  # longer than a relay waits
        self.publish_during(hub, lambda: self.lead(edge[2]), edge[2].kill)

    def test_a_mapping_or_the_border_leaves_no_gap(self) -> None:
        hub, edge = self.begin('mappings: {"s.old": "s.new"}, ')
        a, e = self.at(hub[0]), self.at(edge[0])
        e.create("S", subjects=["s.*"], num_replicas=3)
        e.create("WIDE", subjects=["*.b.c"], no_ack=True)
        self.assertEqual(a.store("s.new"), 1)
        self.assertEqual([a.publish(subject)["seq"] for subject in ["s.old", "s.new"] * 10], list(range(2, 22)))
        wait_until(lambda: a.c.send(pub("a.b.c", "first")) and e.bodies("WIDE"), "the interest")
        a.c.send(pub("$KV.b.c", "stays at the hub") + pub("a.b.c", "last"))
        wait_until(lambda: b"last" in e.bodies("WIDE").values(), "the last message")
        self.assertEqual(set(e.bodies("WIDE").values()), {b"first", b"last"})
        hub[0].stop()
        self.assertNotIn("given up", hub[0].server.log())


class OneCluster(MemberCase):
    def test_deliveries_without_acks_outlast_an_election_and_an_outage(self) -> None:
        home, *_ = self.begin("server_tags: [home]\n", *["server_tags: [far]\n"] * 3)
        self.stream("FROM", 1, placement={"tags": ["home"]})
        self.a.create("S", subjects=["copy"], num_replicas=3, placement={"tags": ["far"]})
        self.a.consumer(stream="FROM", ack_policy="none", deliver_subject="copy")

        def await_copies(count: int) -> None:
            wait_until(lambda: self.a.insist("$JS.API.STREAM.INFO.S")["state"]["messages"] == count, f"{count} copies")

        self.a.store("from.a", "first")
        await_copies(1)
        self.await_current()
        leader = self.leader()
        leader.server.signal(signal.SIGSTOP)
        self.a.store("from.b", "under way")
        self.kill(leader)
        await_copies(2)
        self.assertEqual(self.a.api("STREAM.MSG.GET.S", {"seq": 2})["message"]["subject"], "from.b")
        successor = self.leader()
        self.kill(successor)
        self.a.store("from.c", "waits")
        self.a.await_no_responders("copy")
        self.cluster.start(leader, successor)
        await_copies(3)
        self.assertEqual(self.at(home).bodies(), {1: b"first", 2: b"under way", 3: b"waits"})

    def test_the_first_publish_after_a_restore_is_held(self) -> None:
        nodes = self.begin("", "", "server_tags: [here]\n")
        self.stream(replicas=1, placement={"tags": ["here"]})
        client = Asker(self, nodes[2].server, **self.login)
        config, archive = snapshot(client, "S")
        self.a.api("STREAM.DELETE.S")
        wait_until(lambda: not self.holders(), "the deletion")
        self.assertNotIn("error", restore(client, config, archive))
        self.assertEqual(client.publish("s.a")["seq"], 1)
        self.a.store("s.a")
        nodes[2].server.signal(signal.SIGSTOP)
        self.a.c.send(pub("s.a", "x", self.a.inbox + ".held")).fence()
        nodes[2].kill()
        self.assertEqual(code(json.loads(self.a.parts(self.a.c.read_op())[1])), 10008)


class ServiceImport(ReplicaCase):
    def test_a_killed_leader(self) -> None:
        importer = 'B { users: [{user: b, password: b}], imports: [{service: {account: A, subject: "s.>"}}] }, '
        self.form(ON + ACCOUNTS.replace("A { ", importer + 'A { exports: [{service: "s.>"}], ', 1))
        leader = self.stream()
        self.await_current()
        b = Caller(self, self.others(leader)[0].server, user="b", **{"pass": "b"})
        b.store("s.a")
        leader.server.signal(signal.SIGSTOP)
        for seq in range(2, 12):
            b.c.send(pub("s.a", "x", f"{b.inbox}.{seq}"))
        b.c.fence()
        leader.kill()
        for _ in range(10):
            op = b.c.read_op()
            self.assertEqual(json.loads(b.parts(op)[1])["seq"], int(op.split()[1].rsplit(b".", 1)[1]))
