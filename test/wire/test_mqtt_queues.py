"""A session's share of the store, the order of a client's packets, and changes to a queue."""

import re

from harness import wait_until
from harness.mqtt import (NO_RETAINED, SUBACK, SUBSCRIBE, UNSUBACK, UNSUBSCRIBE, Message,
                          connect_packet, data, packet, publish_packet, varint)
from harness.mqtt_cluster import MqttClusterCase, OnOneNode, OnThreeNodes, await_session, block, brief, numbers, payloads, troupe_only
from harness.mqtt_store import STORE, RetainedCase, troubles, user

SHARE, KILOBYTE = "max_session_bytes: 100000", b"x" * 1000


def size_at_end(server, limit_name):
    """Waits until a shortage under that limit ends a session, and returns its bytes."""
    words = f"short of room under {limit_name},"
    server.wait_log(words)
    return int(re.search(words + r".* with (\d+) bytes", server.log())[1])


class Queues:
    def send(self, topic, bodies, qos=1):
        self.connected(self.there).pour(topic, bodies, qos)

    def test_an_absent_session_is_named_and_then_ended(self):
        self.begin(SHARE)
        for name in ("laptop", "siren"):
            self.absent(self.here, name, name)
            self.send(name, [KILOBYTE] * 35)
        self.assertEqual(troubles(self.keeper.server, "share"), 0)
        self.send("laptop", [KILOBYTE] * 35)
        self.warns('that limit; last the session "laptop"')
        self.interrupt()
        self.send("laptop", [KILOBYTE] * 10)
        self.shows("laptop", queued=80)
        self.send("laptop", [KILOBYTE] * 40)
        self.warns('its messages; last the session "laptop"')
        self.assertEqual(troubles(self.keeper.server, "ended"), 1)
        self.persistent(self.here, "laptop", False)
        siren = self.persistent(self.here, "siren", True)
        self.assertEqual(payloads(siren.take(35)), [KILOBYTE] * 35)

    def test_a_connected_session_may_hold_twice_as_much(self):
        self.begin(f"{SHARE}, max_ack_pending: 1")
        device = self.subscribed(self.persistent(self.here, "slow", False), "t")
        self.send("t", [KILOBYTE] * 160)
        self.shows("slow", connected=True, queued=159)
        self.send("t", [KILOBYTE] * 60)
        device.last_words()
        self.persistent(self.here, "slow", False)

    def test_filters_change_behind_earlier_messages(self):
        self.begin()
        for clean in (True, False):
            device, topic = self.connected(self.here, clean=clean), f"plug/{clean}"
            both = publish_packet(topic, b"kept", retain=True) + publish_packet(topic, b"plain")
            device.send(both + packet(SUBSCRIBE, b"\0\1" + data(topic) + b"\0")).expect(SUBACK)
            device.publish(topic, b"end")
            self.assertEqual(device.until(), [Message(topic, b"kept", retain=True)])
            device.send(both + packet(UNSUBSCRIBE, b"\0\2" + data(topic)))
            self.assertEqual(payloads(device.take(2)), [b"kept", b"plain"])
            device.expect(UNSUBACK)

    def test_a_retained_message_does_not_pass_an_earlier_subscribe(self):
        self.begin()
        for clean in (True, False):
            device, topic = self.connected(self.here, clean=clean), f"plug/{clean}"
            old, new = (publish_packet(topic, body, retain=True) for body in (b"old", b"new"))
            device.send(old + packet(SUBSCRIBE, b"\0\1" + data(topic) + b"\0") + new).expect(SUBACK)
            device.publish(topic, b"end")
            self.assertEqual(device.until(), [Message(topic, b"old", retain=True), Message(topic, b"new")])

    def test_many_subscriptions_and_a_queue_under_qos_0_last(self):
        self.begin("max_ack_pending: 1")
        device, topics = self.persistent(self.here, "hub", False, 5), numbers(5000)
        self.assertEqual(device.subscribe(*topics, options=1 | NO_RETAINED), [1] * 5000)
        self.send("0", numbers(5))
        self.send("4998", numbers(5, 5))
        device.receive(ack=False)
        self.subscribed(device, "0", "4998", qos=0).leave()
        self.shows("hub", connected=False)
        self.interrupt()
        for topic, body in (("0", b"not kept"), ("4998", b"not kept"), ("4999", b"end")):
            self.send(topic, [body])
        self.assertEqual(payloads(self.persistent(self.here, "hub", True).until()), numbers(10))
        self.shows("hub", subscriptions=5000, queued=0, in_flight=0)

    def test_a_republished_message_reaches_a_stored_subscription_once(self):
        self.begin()
        self.at(self.there).create("IN", subjects=["in"], republish={"src": "in", "dest": "out"})
        device = self.subscribed(self.persistent(self.here, "reader", False), "out", qos=2)
        sender = self.connected(self.there)
        wait_until(lambda: sender.publish("in", b"probe") == 0 and device.settle(), "the interest")
        for qos, body in (*enumerate(numbers(3)), (1, b"end")):
            sender.publish("in", body, qos)
        self.assertEqual(brief(m for m in device.until() if m.payload != b"probe"),
                         [("out", b"0", 0), ("out", b"1", 1), ("out", b"2", 1)])

    def test_a_reload_widens_full_windows(self):
        self.begin("max_ack_pending: 1")
        devices = [self.subscriber(self.here, "t", clean=clean) for clean in (True, False)]
        self.send("t", numbers(5))
        for device in devices:
            device.receive(ack=False)
            device.fence()
        self.reload("max_ack_pending: 4")
        for device in devices:
            self.assertEqual([device.receive(ack=False).payload for _ in range(3)], numbers(3, 1))
            device.fence()


class OneNode(Queues, OnOneNode):
    pass


class ThreeNodes(Queues, OnThreeNodes):
    pass


class DefaultShare(RetainedCase):
    serve = False
    jetstream = "max_file_store: 4000000"

    def ends_below(self, limit, name):
        self.absent("laptop", "t")
        self.tell("t", *[b"x" * (limit // 50)] * 60)
        # The reserve for max_payload is a quarter of so small a limit.
        self.assertAlmostEqual(size_at_end(self.server, name) / limit, 0.75, delta=0.05)
        self.session("laptop")

    def test_of_the_server(self):
        self.ends_below(4_000_000, "the server's limit")

    def test_of_the_account(self):
        account = f"jetstream {{ max_file: 2000000 }}, users: [{user('a')}]"
        self.config += f"no_auth_user: a, accounts {{ A {{ {account} }} }}"
        self.restart()
        self.ends_below(2_000_000, "the account's limit")

    def test_of_the_stream(self):
        self.session("first")
        self.assertNotIn("error", self.edit(STORE, max_bytes=1_000_000))
        self.ends_below(1_000_000, "the stream's max_bytes")


@troupe_only
class SmallFollower(MqttClusterCase):
    def test_a_session_ends_before_it_fills_the_follower(self):
        *_, small = self.plan(f"jetstream {{ max_file_store: {size} }}\nserver_tags: [t{size}]\n{block()}"
                              for size in ("64MB", "64MB", "8MB"))
        self.cluster.start()
        neighbour, piece = self.at(small), "x" * 100_000
        self.stream("S", 1, placement={"tags": ["t8MB"]})
        for _ in range(20):
            neighbour.store("s.a", piece)
        self.with_store()
        keeper = self.others(small)[0]
        self.lead(keeper, STORE)
        wait_until(lambda: any(one["name"] == "S" and one.get("messages") == 20 for one in keeper.server.json("/streamz")["streams"]),
                   "the size of S")
        self.absent(keeper, "laptop", "t")
        device = self.connected(keeper)
        for _ in range(8):
            device.pour("t", [piece] * 10, 1, window=2)
            self.assertNotIn("error", neighbour.insist("s.a"))
        room = (8 << 20) - 20 * len(piece) - (1 << 20)  # less the reserve for max_payload
        self.assertAlmostEqual(size_at_end(keeper.server, "a follower's limit"), room, delta=3 * len(piece))
        self.persistent(keeper, "laptop", False)

    def test_no_session_ends_for_a_follower_without_file_storage(self):
        self.form("jetstream { max_file_store: 64MB }\n" + block())
        keeper, follower, _ = self.with_store()
        self.absent(keeper, "laptop", "t")
        follower.stop()
        follower.config = follower.config.replace("64MB", "0")
        follower.start()
        wait_until(lambda: not keeper.server.json("/statusz")["jetstream"]["cluster"]["servers_down"], "the follower")
        self.connected(keeper).pour("t", [b"x" * 100_000] * 50, 1, window=2)
        await_session(keeper.server, "laptop", queued=50)


class Packets(RetainedCase):
    serve = False

    def test_reject_qos2_publish_leaves_an_older_retained_message_out(self):
        for qos in (1, 2):
            self.retain(f"r/{qos}", b"x", qos)
        self.server.reload(self.config.replace("mqtt {", "mqtt { reject_qos2_publish: true,"))
        self.assertEqual(self.values("r/+", options=2), [("r/1", b"x")])
        self.assertEqual(self.values("r/+", options=1), [("r/1", b"x"), ("r/2", b"x")])

    def test_a_resumed_bridge_gets_retain_and_no_echo(self):
        def bridge():
            device = self.device(level=4).send(connect_packet("bridge", 0x84, clean=False))
            self.assertEqual(device.connack(), 0)
            return device

        self.assertEqual(bridge().subscribe("t", options=1), [1])
        self.crash()
        device = bridge()
        for qos in (0, 1):
            device.publish("t", b"own", qos)
            self.retain("t", b"other", qos)
            self.assertEqual(device.receive(), Message("t", b"other", qos, retain=True))

    def test_the_log_names_the_size_of_a_packet_that_is_too_large(self):
        self.assertEqual(self.connected().send(b"\x30" + varint(2_000_000)).disconnect_code(), 0x95)
        self.server.wait_log("2000004 bytes, and max_payload is 1048576")
