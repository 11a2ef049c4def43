"""MQTT with nats-server as a neighbour, and after it: the sessions that it stored move to Troupe."""

import unittest

from harness import wait_until
from harness.jetstream import StreamCase
from harness.leaf_case import LeafCase, remote
from harness.mqtt import PUBCOMP, PUBREC, PUBREL, ack_packet, publish_packet
from harness.mqtt_cluster import STORE, Devices, MqttClusterCase, block, brief, numbers, payloads, stream_names, troupe_only
from harness.peer import recent_go_server
from harness.replica_case import ON, Caller
from harness.server import Server
from harness.stored import messages_of, store_tool

HUB = "jetstream { domain: hub }\n"


def go_server():
    if not recent_go_server():
        raise unittest.SkipTest("no recent nats-server is to be had")
    return recent_go_server()


class Neighbours(Devices):
    """`sites` returns Troupe and nats-server, in one JetStream domain."""

    def test_each_qos_passes_both_ways_once(self):
        servers = self.sites()
        senders = [self.connected(server) for server in servers]
        receivers = [(self.subscriber(server, "t", f"own/{n}/{qos}", qos=qos), qos, f"own/{n}/{qos}")
                     for n, server in enumerate(servers) for qos in range(3)]
        for sender in senders:
            for receiver, qos, topic in receivers:
                self.await_path(sender, receiver, topic, qos)
        for name, sender in zip(("Troupe", "nats-server"), senders, strict=True):
            for sent in range(3):
                for payload in [*numbers(10), b"end"]:
                    sender.publish("t", payload, sent)
                for receiver, qos, topic in receivers:
                    with self.subTest(sender=name, sent=sent, receiver=topic):
                        self.assertEqual(brief(receiver.until()), [("t", p, min(qos, sent)) for p in numbers(10)])

    def test_takeovers_both_ways(self):
        troupe, go = self.sites()
        for n, (here, there) in enumerate(((troupe, go), (go, troupe))):
            with self.subTest(old="Troupe" if here is troupe else "nats-server"):
                bystander, old = self.connected(here), self.subscriber(here, f"own/{n}", client_id=f"d{n}")
                self.await_path(self.connected(there), old, f"own/{n}")
                new = self.connected(there, f"d{n}")
                old.assert_taken_over()
                for survivor in (new, bystander):
                    self.assertEqual(survivor.publish("t", b"", 1), 0)

    def test_retained_messages_both_ways(self):
        servers = self.sites()
        for server in servers:
            self.connected(server)
        for here, there in (servers, servers[::-1]):
            sender = self.subscriber(here, "own")
            self.await_path(self.connected(there), sender, "own")
            self.await_path(sender, self.subscriber(there, "back"), "back")
            for payload in (b"first", b"second", b""):
                sender.publish("r/v1.0", payload, 1, retain=True)
                expected = {"r/v1.0": payload} if payload else {}
                for server in servers:
                    wait_until(lambda s=server, e=expected: self.retained_at(s, "r/#") == e, f"the retained {payload}")

    def test_a_will_reaches_the_other_server(self):
        servers = self.sites()
        for n, (here, there) in enumerate((servers, servers[::-1])):
            watcher = self.subscriber(there, f"will/{n}")
            dying = self.connected(here, will=(f"will/{n}", b"gone", 1))
            self.await_path(dying, watcher, f"will/{n}", 1)
            dying.vanish()
            self.assertEqual(brief(watcher.take(1)), [(f"will/{n}", b"gone", 1)])


@troupe_only
class GoLeafOnTroupe(Neighbours, LeafCase):
    def sites(self):
        self.spoke_binary = go_server()
        troupe = self.hub(more=HUB + block())
        go = self.spoke(remote(troupe), more=block("js_domain: hub"))
        self.joined(troupe, go)
        return troupe, go

    def test_absent_sessions_of_both_get_the_messages_of_both(self):
        servers = self.sites()
        for n, server in enumerate(servers):
            self.absent(server, f"away{n}", "t", qos=2)
        sent = []
        for n, server in enumerate(servers):
            sender = self.connected(server)
            self.await_path(sender, self.subscriber(servers[1 - n], f"own/{n}"), f"own/{n}", 1)
            for qos in (1, 2):
                sent.append(("t", b"%d" % len(sent), qos))
                sender.publish(*sent[-1])
        for n, server in enumerate(servers):
            c = self.persistent(server, f"away{n}", True)
            self.assertEqual(brief(c.take(4) + c.settle()), sent)

    def test_a_session_of_nats_server_moves_when_its_client_comes_to_troupe(self):
        troupe, go = self.sites()
        self.absent(go, "valve", "t")
        self.connected(go).pour("t", numbers(3), 1)
        c = self.persistent(troupe, "valve", True)
        self.connected(go).publish("t", b"end", 1)
        self.assertEqual(payloads(c.until()), numbers(3))


@troupe_only
class GoInTheCluster(Neighbours, MqttClusterCase):
    def sites(self):
        *servers, go = self.plan([ON + block()] * 2 + [block("stream_replicas: 1")])
        go.binary = go_server()
        for node in servers:
            node.routes = servers
        go.routes = servers
        self.cluster.start(*servers)
        go.start()
        for node in servers:
            wait_until(lambda n=node: [r["remote_name"] for r in n.server.json("/routez")["routes"]].count(go.name) == 4, "all routes")
        self.at(go).insist("$JS.API.INFO")
        return servers[0].server, go.server


@troupe_only
class TroupeLeafOnGo(Neighbours, LeafCase):
    def sites(self):
        self.hub_binary = go_server()
        go = self.hub(more=HUB + block())
        troupe = self.spoke(remote(go), more=block("js_domain: hub"))
        self.joined(troupe, go)
        return troupe, go

    def test_it_has_clean_sessions_only_and_says_why(self):
        troupe, go = self.sites()
        self.assertEqual(self.device(troupe).login("valve", clean=False), 3)
        troupe.wait_log("JetStream runs on nats-server")
        c = self.connected(troupe, "valve", 5, clean=False, props=[("session_expiry", 60)])
        self.assertEqual(c.offered["session_expiry"], 0)
        self.assertNotIn(STORE, stream_names(self, go))

    def test_an_absent_session_of_nats_server_gets_its_messages(self):
        troupe, go = self.sites()
        self.absent(go, "away", "t", qos=2)
        sender = self.connected(troupe)
        self.await_path(sender, self.subscriber(go, "own"), "own", 1)
        sender.pour("t", numbers(5), 2)
        self.assertEqual(brief(self.persistent(go, "away", True).take(5)), [("t", p, 2) for p in numbers(5)])


@troupe_only
class Import(Devices, StreamCase):
    """The publisher keeps its id, since nats-server may stop before it has deleted that record."""

    config = "server_name: broker\njetstream {}\n" + block()

    def setUp(self):
        self.store = self.folder()
        self.go = self.launch(self.config, self.store, go_server())
        self.addCleanup(self.go.kill)

    def move(self, stop=Server.stop):
        stop(self.go)
        done = store_tool("import", self.store)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return self.start(store=self.store)

    def await_unacknowledged(self, count):
        a = Caller(self, self.go)
        wait_until(lambda: sum(c["num_ack_pending"] for c in a.api("CONSUMER.LIST.$MQTT_msgs")["consumers"]) == count, "the acks")

    def assert_nothing_is_left(self, troupe):
        a = Caller(self, troupe)
        for stream in ("$MQTT_sess", "$MQTT_msgs", "$MQTT_qos2in", "$MQTT_out"):
            self.assertEqual(a.api(f"CONSUMER.NAMES.{stream}")["consumers"], [], stream)
            wait_until(lambda s=stream: not messages_of(a, s), f"an empty {stream}")

    def test_queued_messages_come_before_those_that_troupe_took(self):
        self.subscribed(self.subscribed(self.persistent(self.go, "valve", False), "a/#", qos=2), "live", qos=0).leave()
        self.absent(self.go, "pump", "a/+", "v1.0/x")
        old = [("a", b"parent", 1), ("a/b", b"two", 2), ("v1.0/x", b"dot", 1), *(("a/n", p, 1) for p in numbers(300))]
        sender = self.connected(self.go, "sender")
        for message in old:
            sender.publish(*message)
        sender.leave()
        troupe = self.move()
        sender = self.connected(troupe, "sender")
        new = [("a/b", b"new", 2), ("a", b"new parent", 1)]
        for message in new:
            sender.publish(*message)
        valve = self.persistent(troupe, "valve", True)
        sender.publish("a/b", b"between", 1)
        pump = self.persistent(troupe, "pump", True, 5)
        sender.publish("a/b", b"end", 1)
        sent = [*old, *new, ("a/b", b"between", 1)]
        self.assertEqual(brief(valve.until()), [m for m in sent if m[0] != "v1.0/x"])
        self.assertEqual(brief(pump.until()), [(topic, payload, 1) for topic, payload, _ in sent if topic != "a"])
        sender.publish("live", b"too", 1)
        self.assertEqual(brief(valve.take(1)), [("live", b"too", 0)])
        self.assert_nothing_is_left(troupe)

    def test_a_moved_session_survives_a_crash(self):
        self.absent(self.go, "valve", "t")
        self.connected(self.go, "sender").pour("t", numbers(5), 1)
        troupe = self.move()
        self.persistent(troupe, "valve", True)
        troupe.kill()
        troupe = self.start(store=self.store)
        self.connected(troupe, "sender").publish("t", b"end", 1)
        self.assertEqual(payloads(self.persistent(troupe, "valve", True).until()), numbers(5))

    def test_messages_in_flight_come_again(self):
        old = self.subscribed(self.persistent(self.go, "valve", False), "t")
        sender = self.connected(self.go, "sender")
        sender.pour("t", numbers(5), 1)
        for message in [old.receive(ack=False) for _ in range(5)][:2]:
            old.acknowledge(message)
        self.await_unacknowledged(3)
        sender.leave()
        troupe = self.move()
        new = self.persistent(troupe, "valve", True)
        self.connected(troupe, "sender").publish("t", b"end", 1)
        self.assertEqual(payloads(new.until()), numbers(3, 2))
        self.assert_nothing_is_left(troupe)

    def test_a_delivery_with_qos_2_that_was_received_is_released(self):
        old = self.subscribed(self.persistent(self.go, "valve", False), "t", qos=2)
        sender = self.connected(self.go, "sender")
        sender.pour("t", [b"received", b"open"], 2)
        sender.leave()
        received, _ = (old.receive(ack=False) for _ in range(2))
        old.send(ack_packet(PUBREC, received.pid)).acked(PUBREL, received.pid)
        self.await_unacknowledged(1)
        troupe = self.move()
        new = self.persistent(troupe, "valve", True)
        new.acked(PUBREL, received.pid)
        new.send(ack_packet(PUBCOMP, received.pid))
        self.connected(troupe, "sender").publish("t", b"end", 2)
        self.assertEqual(brief(new.until()), [("t", b"open", 2)])
        self.assert_nothing_is_left(troupe)

    def test_a_publish_with_qos_2_that_was_not_released_arrives_once(self):
        self.absent(self.go, "valve", "t", qos=2)
        old = self.persistent(self.go, "sensor", False)
        for pid, payload in ((7, b"released"), (8, b"repeated")):
            old.send(publish_packet("t", payload, 2, pid, retain=pid == 7)).acked(PUBREC, pid)
        troupe = self.move()
        new = self.persistent(troupe, "sensor", True)
        new.send(publish_packet("t", b"repeated", 2, 8, dup=True)).acked(PUBREC, 8)
        for pid in (7, 8):
            new.send(ack_packet(PUBREL, pid)).acked(PUBCOMP, pid)
        new.publish("t", b"end", 2)
        self.assertEqual(brief(self.persistent(troupe, "valve", True).until()), [("t", b"released", 2), ("t", b"repeated", 2)])
        self.assertEqual(self.retained_at(troupe, "t"), {"t": b"released"})
        self.assert_nothing_is_left(troupe)

    def test_clean_sessions_leave_nothing(self):
        """A crash leaves the record of a clean session; a clean CONNECT ends a persistent one."""
        self.subscriber(self.go, "t", qos=2, client_id="was-clean")
        self.absent(self.go, "now-clean", "t")
        self.connected(self.go, "sender").pour("t", numbers(3), 1)
        troupe = self.move(Server.kill)
        self.assertEqual(len(messages_of(Caller(self, troupe), "$MQTT_sess")), 3)
        clients = [self.persistent(troupe, "was-clean", False), self.connected(troupe, "now-clean")]
        sender = self.connected(troupe, "sender")
        for c in clients:
            self.subscribed(c, "u")
        sender.publish("t", b"for nobody", 1)
        sender.publish("u", b"end", 1)
        self.assertEqual([c.until() for c in clients], [[], []])
        self.assert_nothing_is_left(troupe)

    def test_retained_messages(self):
        sender = self.connected(self.go, "sender")
        for message in (("r/a", b"old", 1), ("r/a", b"a", 2), ("r/v1.0//", b"b", 0), ("r/gone", b"x", 1), ("r/gone", b"", 1)):
            sender.publish(*message, retain=True)
        troupe = self.move()
        self.assertCountEqual(brief(self.subscriber(troupe, "r/#", qos=2).take(2)), [("r/a", b"a", 2), ("r/v1.0//", b"b", 0)])
        self.connected(troupe, "sender").publish("r/a", b"new", 1, retain=True)
        self.assertEqual(self.retained_at(troupe, "r/#"), {"r/a": b"new", "r/v1.0//": b"b"})
