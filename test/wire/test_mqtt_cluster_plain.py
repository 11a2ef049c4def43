"""MQTT in a cluster in which one node has no JetStream, or none has."""

from harness import wait_until
from harness.cluster_case import ClusterCase
from harness.mqtt_cluster import RETAINED, STORE, Devices, MqttClusterCase, block, brief, troupe_only
from harness.replica_case import ON


@troupe_only
class NodeWithoutJetStream(MqttClusterCase):
    def test_it_uses_the_store_of_its_cluster(self):
        *servers, plain = self.plan([ON + block()] * 3 + [block()])
        for node in servers:
            node.routes = servers
        self.cluster.start(*servers)
        plain.start()
        self.at(plain).insist("$JS.API.INFO")
        self.absent(plain, "valve", "t", qos=2)
        for stream in (STORE, RETAINED):
            self.assertEqual(len(self.group(stream).get("replicas", [])), 2)
        self.connected(servers[0]).publish("t", b"there", 2)
        self.connected(plain).publish("t", b"here", 1, retain=True)
        old = self.persistent(plain, "valve", True, 5)
        self.assertEqual(brief(old.take(2) + old.settle()), [("t", b"there", 2), ("t", b"here", 1)])
        self.persistent(servers[1], "valve", True)
        old.assert_taken_over()
        for node in (plain, servers[2]):
            self.assertEqual(self.retained_at(node, "t"), {"t": b"here"})


@troupe_only
class WithoutJetStream(Devices, ClusterCase):
    def pair(self):
        a = self.node(more=block(), monitor=True)
        b = self.node([a], more=block(), monitor=True)
        self.joined(a, b)
        return a, b

    def test_messages_keep_their_qos_and_no_session_persists(self):
        a, b = self.pair()
        sender, receiver = self.connected(a), self.subscriber(b, "t", qos=2)
        self.await_path(sender, receiver, "t")
        sent = [("t", b"%d" % n, n % 3) for n in range(9)]
        for message in [*sent, ("t", b"end", 2)]:
            sender.publish(*message)
        self.assertEqual(brief(receiver.until()), sent)
        self.assertEqual(self.device(b).login("valve", clean=False), 3)

    def test_a_takeover_publishes_the_will(self):
        a, b = self.pair()
        watcher = self.subscriber(b, "state")
        old = self.connected(a, "valve", 5, will=("state", b"gone", 1))
        self.await_path(old, watcher, "state")
        self.await_path(watcher, self.subscribed(old, "back"), "back")
        new = self.connected(b, "valve")
        old.assert_taken_over()
        self.assertEqual(brief(watcher.take(1)), [("state", b"gone", 1)])
        self.assertEqual(new.publish("t", b"", 1), 0)

    def test_a_node_that_starts_later_copies_the_retained_messages(self):
        a = self.node(more=block(), monitor=True)
        sender = self.connected(a)
        kept = {f"r/{n}": b"%d" % n * 1000 for n in range(700)}  # more than one page
        for topic, payload in kept.items():
            sender.publish(topic, payload, 1, retain=True)
        b = self.node([a], more=block(), monitor=True)
        self.joined(a, b)
        self.assertTrue(self.retained_at(b, "r/#") == kept)
        watcher = self.subscriber(b, "sync", qos=0)
        self.await_path(sender, watcher, "sync")
        sender.publish("r/1", b"new", 1, retain=True)
        sender.publish("r/2", b"", 1, retain=True)
        self.await_path(sender, watcher, "sync")
        a.kill()
        del kept["r/2"]
        wait_until(lambda: self.retained_at(b, "r/#") == kept | {"r/1": b"new"}, "the changes")
