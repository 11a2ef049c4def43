"""Messages wait for the next leader also if they come from a leaf node's mapping, a consumer or another account."""

import json
import signal

from harness.backup import restore, snapshot
from harness.client import pub
from harness.jetstream import Asker
from harness.jetstream_accounts import code
from harness.member_case import MemberCase
from harness.regions import ACCOUNTS, RegionCase
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import wait_until


class FromHub(RegionCase):
    def test_any_leaf_server_takes_a_publish_that_it_maps(self) -> None:
        edge, hub = self.regions(edge=3, hub=1)
        self.set_jetstream(edge, "domain: edge")
        for node in edge:
            node.config = node.config.replace("A { ", 'A { mappings: {"old": "s.new", "s.old": "s.new"}, ', 1)
        hub[0].config = ACCOUNTS
        self.add_leaf(hub, edge, "A")
        hub[0].start()
        self.start_regions(edge)
        wait_until(lambda: hub[0].server.json("/leafz")["leafnodes"] == 3, "the leaf connections")
        self.at(edge[0]).create("S", subjects=["s.*"], num_replicas=3)
        a = self.at(hub[0])
        self.assertEqual(a.store("s.new"), 1)
        self.assertEqual([a.publish(subject).get("seq") for subject in ["old", "s.old", "s.new"] * 10], list(range(2, 32)))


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
