"""Bad MQTT input closes its own connection with a reason, and a slow device harms no other client."""

import contextlib
import os
import struct
import threading
import unittest

from harness import Closed, wait_until
from harness.mqtt import (CONNECT, DISCONNECT, PINGREQ, PUBACK, PUBLISH, PUBREC, SUBACK, SUBSCRIBE, Message, MqttCase,
                          ack_packet, connect_packet, data, mqtt_config, packet, properties, publish_packet, troupe_only, varint)

MALFORMED, VIOLATION = 0x81, 0x82


def subscribe(*parts, pid=1):
    return packet(SUBSCRIBE, struct.pack(">HB", pid, 0) + b"".join(parts))


def publish(topic="t", props=(), **options):
    return publish_packet(topic, b"x", props=props, **options)


# After the CONNECT of MQTT 5: the bytes, and the code of the DISCONNECT.
BAD = {
    "a second CONNECT": (connect_packet(level=5), VIOLATION),
    "a server's packet": (packet(SUBACK, b"\0\1\0\0"), VIOLATION),
    "packet type 0": (b"\0\0", VIOLATION),
    "AUTH": (packet(15), VIOLATION),
    "wrong flags": (packet(SUBSCRIBE, b"", 0), MALFORMED),
    "five bytes of length": (b"\x30\xff\xff\xff\xff\x01", MALFORMED),
    "256 MB": (b"\x30\xff\xff\xff\x7f", 0x95),
    "a topic longer than its packet": (packet(PUBLISH, b"\xff\xffab"), MALFORMED),
    "a packet shorter than its header": (packet(PUBLISH, data("t") + b"\0", 2), MALFORMED),
    "QoS 3": (publish(qos=3), MALFORMED),
    "packet id 0": (publish(qos=1, pid=0), VIOLATION),
    "no topic": (publish(""), VIOLATION),
    "a wildcard in a topic": (publish("a/+"), 0x90),
    "a line end in a topic": (publish("a\r\nPING"), 0x90),
    "a long topic": (publish("t" * 5000), 0x90),
    "NUL": (publish("a\0b"), MALFORMED),
    "a surrogate": (publish(b"\xed\xa0\x80"), MALFORMED),
    "an overlong slash": (publish(b"a\xc0\xafb"), MALFORMED),
    "alias 65": (publish(props=[("alias", 65)]), 0x94),
    "an alias that was not set": (publish("", [("alias", 1)]), VIOLATION),
    "a property twice": (publish(props=[("format", 1)] * 2), VIOLATION),
    "a property of another packet": (publish(props=[("subscription", 1)]), VIOLATION),
    "an unknown property": (packet(PUBLISH, data("t") + b"\x03\x7f\0\0"), MALFORMED),
    "properties beyond the packet": (packet(PUBLISH, data("t") + varint(1000)), MALFORMED),
    "a wildcard in a response topic": (publish(props=[("response", "#")]), VIOLATION),
    "bad UTF-8 in a property": (publish(props=[("user", (b"\xff", "v"))]), MALFORMED),
    "no filter": (subscribe(), VIOLATION),
    "a filter without options": (subscribe(data("t")), MALFORMED),
    "reserved options": (subscribe(data("t"), b"\x40"), MALFORMED),
    "No Local on a shared subscription": (subscribe(data("$share/g/t"), b"\4"), VIOLATION),
    "a PINGREQ with a body": (packet(PINGREQ, b"x"), MALFORMED),
    "a late session expiry": (packet(DISCONNECT, b"\0" + properties([("session_expiry", 1)])), VIOLATION),
    "too many unreleased": (b"".join(publish(qos=2, pid=n) for n in range(1, 1026)), 0x93),
}
BAD_FIRST = {
    "NATS": b"CONNECT {}\r\n",
    "HTTP": b"GET / HTTP/1.1\r\n\r\n",
    "a PUBLISH, before its body": b"\x30\x7f",
    "MQTT 3.1 that is cut off": packet(CONNECT, data("MQIsdp") + b"\3\2\0\0"),
    "more than max_payload": b"\x10" + varint(1024 * 1024),
    "the reserved flag": packet(CONNECT, data("MQTT") + b"\4\3\0\0" + data("c")),
    "a password alone": connect_packet(password="p"),
    "a wildcard in the will": connect_packet(will=("#", "", 0)),
    "bytes behind the fields": packet(CONNECT, data("MQTT") + b"\4\2\0\0" + data("c") + b"x"),
}


@troupe_only
class BadInput(MqttCase):
    def test_bad_packets(self):
        witness = self.subscriber("witness")
        for n, (name, (bad, code)) in enumerate(BAD.items()):
            with self.subTest(name):
                kind, body = self.connected(f"bad{n}", level=5).send(bad).last_words()[-1]
                self.assertEqual((kind, body[0]), (DISCONNECT, code))
                self.assertIn(self.closed_reason(f"bad{n}"), ("Protocol Violation", "Maximum Message Payload Exceeded"))
                self.server.wait_log(f'- "bad{n}" - ')
        witness.fence()

    def test_bad_first_packets(self):
        for name, bad in BAD_FIRST.items():
            with self.subTest(name):
                self.assertEqual(self.device().send(bad).last_words(), [])

    def test_an_acknowledgement_of_the_wrong_kind(self):
        device = self.subscriber("own", options=1, level=5)
        self.connected().publish("own", qos=1)
        self.assertEqual(device.send(ack_packet(PUBREC, device.receive(ack=False).pid)).disconnect_code(), VIOLATION)

    def test_the_subjects_of_servers_are_closed(self):
        """Attack cases 20 and 21."""
        nats = self.client().send("SUB > 1\r\n").fence()
        device = self.connected()
        self.assertEqual(device.subscribe("$MQTT/#", "$MQTT/deliver/pubrel/x", "$NRG/T/#", "b+", "a#", "a/>/b"), [128] * 6)
        for topic in ("$MQTT/msgs/a", "$NRG/T/x", "$NRG/V/x", "_GR_/x"):
            device.publish(topic, qos=1)
        nats.send("UNSUB 1\r\n").fence()
        device.subscribe("#", "+/msgs/a")
        nats.send("PUB $MQTT.msgs.a 0\r\n\r\n").fence()
        device.fence()

    def test_many_filters_in_a_packet_cost_one_line_and_little_time(self):
        device = self.connected("x" * 4000)
        before = len(self.server.log())
        self.assertEqual(device.subscribe(*["a+"] * 1000), [128] * 1000)
        self.server.wait_log('"a+" is not valid')
        self.assertLess(len(self.server.log()) - before, 1000)
        filters = [f"{n}/+" for n in range(20_000)]
        device.subscribe(*filters)
        spent = self.server.cpu_seconds()
        device.subscribe(*filters)
        again = self.server.cpu_seconds()
        device.unsubscribe(*reversed(filters))
        self.assertLess(self.server.cpu_seconds() - again, 10 * (again - spent) + 0.1)

    def test_client_ids_are_compared_whole(self):
        """Attack case 23."""
        ids = ["a.b", "a*b", "a b", "a\r\nb", "a" * 4000, "a" * 4001]
        for device in [self.connected(one) for one in ids]:
            device.fence()
        self.assertEqual(self.device().login("a" * 5000), 2)

    def test_a_filter_breaks_no_route(self):
        """Attack case 28."""
        cluster = 'server_name: {}\ncluster {{ name: c, listen: "127.0.0.1:-1", {} }}'
        near = self.start(config=mqtt_config(more=cluster.format("near", "")), monitor=True)
        far = self.start(config=mqtt_config(more=cluster.format("far", f'routes: ["{near.ports["cluster"][0]}"]')))
        lines = "a b\r\nRS- $G x\r\n"
        subscriber = self.subscriber("a b", f"$share/{lines}/c d", server=near, options=1)
        refused = [lines, f"$share/g/{lines}", *(f"a{space}b" for space in "\t\r\n\f")]
        self.assertEqual(subscriber.subscribe(*refused, options=1), [0x80] * len(refused))
        publisher = self.connected(server=far, level=5)
        for topic in ("a b", "c d"):
            wait_until(lambda t=topic: publisher.publish(t, b"x", 1) == 0, "the interest")
            self.assertEqual(subscriber.receive(), Message(topic, b"x", 1))
        self.assertNotRegex(near.log() + far.log(), r"\[ERR\](?!.*Subscription refused)")

    def test_unfinished_connects_cost_little_and_end(self):
        """Attack case 5."""
        server = self.start(config=mqtt_config(more="authorization { token: s3cret, timeout: 2 }"), monitor=True)
        self.connected(server=server, user="u", password="s3cret")
        before = server.own_memory_kib()
        devices = [self.device(server).send(b"\x10" + varint(1_000_000) + b"\0\4MQTT") for _ in range(200)]
        self.connected(server=server, user="u", password="s3cret")
        if not os.environ.get("WIRE_SANITIZED"):
            self.assertLess(server.own_memory_kib() - before, 10_000)
        for device in devices:
            self.assertEqual(device.last_words(), [])


@troupe_only
class SlowDevices(MqttCase):
    block = "max_ack_pending: 10"
    more = "max_pending: 2MB, reactors: 2"
    payload = b"x" * 10_000

    def stream(self, publisher, topic, count):
        """Publishes with a window of 20 on a thread of its own; returns that."""
        def run():
            for n in range(count + 20):
                if n < count:
                    publisher.begin_publish(topic, str(n).encode().ljust(len(self.payload)), 1)
                if n >= 20:
                    publisher.expect(PUBACK)
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        return thread

    def test_one_that_never_acknowledges_is_closed_and_the_others_get_all(self):
        self.subscriber("a", options=1, client_id="stuck")
        reader = self.subscriber("a", options=1)
        publisher = self.connected()
        for _ in range(600):
            publisher.publish("a", self.payload, 1)
            reader.receive()
        self.assertEqual(self.closed_reason("stuck"), "Slow Consumer (Pending Bytes)")

    def test_pings_do_not_hide_a_stuck_window(self):
        device = self.subscriber("e", options=1, client_id="pinging")
        stream = self.stream(self.connected(), "e", 500)
        with contextlib.suppress(Closed, ConnectionError):
            wait_until(lambda: not device.send(packet(PINGREQ)).read(), "the end of the device")
        stream.join()
        self.assertEqual(self.closed_reason("pinging"), "Slow Consumer (Pending Bytes)")

    def test_one_that_never_reads_is_closed(self):
        self.subscriber("b", client_id="deaf")
        publisher = self.connected()
        self.stream(publisher, "b", 3000).join()
        self.assertIn("Slow Consumer", self.closed_reason("deaf"))
        publisher.fence()

    def test_a_lone_reader_holds_its_publisher_and_loses_nothing(self):
        server = self.start(config=mqtt_config(self.block, "max_pending: 16MB"), monitor=True)
        reader = self.subscriber("c", options=1, client_id="slow", server=server)
        self.stream(self.connected(server=server), "c", 2000)
        wait_until(lambda: server.json("/connz?mqtt_client=slow")["connections"][0]["pending_bytes"] > 12 << 20, "a backlog at the mark")
        self.assertEqual([int(reader.receive().payload) for _ in range(2000)], list(range(2000)))


if __name__ == "__main__":
    unittest.main()
