"""Many retained MQTT messages: their pages beside new messages, and the bound of their memory."""

import collections
import unittest

from harness import wait_until
from harness.mqtt import Message
from harness.mqtt_store import RetainedCase, publish_all
from harness.status_case import metric


class InMemory(RetainedCase):
    jetstream = None

    def test_many_reach_a_slow_reader_and_none_after_a_newer_value(self):
        """A late page may be ahead of the messages that wait. The last value still comes last."""
        count, publisher = 20_000, self.connected(level=4)
        publish_all(publisher, ((f"many/{n}", b"0") for n in range(count)), retain=True)
        reader = self.subscriber("end", options=1, props=[("receive_maximum", 200)])
        reader.subscribe("many/#", options=1)
        seen, newest = {}, {}

        def take(message):
            self.assertFalse(message.retain and message.topic in seen, message)
            seen[message.topic] = int(message.payload)

        for value in range(1, 11):
            changes = {f"many/{n}": value for n in range(value % 2, count, 199)}
            publish_all(publisher, ((topic, str(value)) for topic in changes), retain=True)
            newest |= changes
            for _ in range(count // 20):
                take(reader.receive())
        for message in self.until_end(reader):
            take(message)
        self.assertEqual(len(seen), count)
        self.assertEqual({topic: value for topic, value in seen.items() if value}, newest)


class InAStream(InMemory):
    jetstream = ""

    def test_a_stored_subscription_gets_them_before_new_messages(self):
        publisher = self.connected()
        publish_all(publisher, ((f"first/{n}", b"0" * 1000) for n in range(2000)), retain=True)
        device = self.subscribed("first", "first/+", props=[("receive_maximum", 10)])
        publish_all(publisher, ((f"first/{n}", str(value)) for value in (1, 2) for n in range(0, 2000, 9)), retain=True)
        publisher.publish("first/end", qos=1)
        values = collections.defaultdict(list)
        for message in iter(device.receive, Message("first/end", b"", 1)):
            values[message.topic].append("retained" if message.retain else int(message.payload))
        for n in range(2000):
            self.assertEqual(values[f"first/{n}"], ["retained"] if n % 9 else ["retained", 1, 2], n)


class OwnMemory(RetainedCase):
    serve = False
    jetstream = None

    def test_the_memory_is_bounded_and_shown(self):
        device, payload = self.connected(), b"x" * 1_000_000
        codes = [device.publish(f"m/{n}", payload, 1, retain=True) for n in range(68)]
        self.assertEqual(codes, [0] * 67 + [0x97])
        wait_until(lambda: self.server.json("/mqttz")["accounts"][0].get("retained_in_memory") == 67, "the count in /mqttz")
        self.assertGreater(metric(self.server, "troupe_mqtt_retained_memory_bytes", account="$G"), 67_000_000)
        self.assertEqual([device.publish(topic, body, 1, retain=True) for topic, body in (("m/0", payload), ("m/1", b""), ("m/67", payload))],
                         [0, 0, 0])


if __name__ == "__main__":
    unittest.main()
