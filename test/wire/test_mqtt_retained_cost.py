"""The cost of retained MQTT messages: a wildcard among many topics, a crowd of subscribers, and deletions in a full store."""

import unittest

from harness import wait_until
from harness.mqtt import SUBACK, SUBSCRIBE, data, packet
from harness.mqtt_cluster import MqttClusterCase, block, troupe_only
from harness.mqtt_store import RETAINED, RetainedCase, publish_all, user

QUOTA_EXCEEDED = 0x97
PICTURE = b"x" * 50_000


class InMemory(RetainedCase):
    jetstream = None

    def cost(self, first_level):
        reader, before = self.connected(), self.server.cpu_seconds()
        for n in range(0, 30_000, 100):
            reader.subscribe(f"{first_level}/device{n}/state")
            self.assertEqual(reader.receive().topic, f"site/device{n}/state")
        return self.server.cpu_seconds() - before

    def test_a_wildcard_with_one_match_costs_about_as_much_as_its_topic(self):
        publish_all(self.connected(), ((f"site/device{n}/state", b"on") for n in range(30_000)), retain=True)
        literal = self.cost("site")
        self.assertLess(self.cost("+"), 3 * literal + 0.1)

    def test_each_of_a_crowd_gets_its_message_once_beside_costly_filters(self):
        publish_all(self.connected(), ((f"plant/{n}/key{n}", b"on") for n in range(10_000)), retain=True)
        devices = {n: self.connected(level=4) for n in range(0, 10_000, 50)}
        for n, device in devices.items():
            device.send(packet(SUBSCRIBE, b"\0\1" + data(f"+/{n}/+" if n % 500 else f"plant/+/key{n}") + b"\0"))
        for n, device in devices.items():
            device.expect(SUBACK)
            self.assertEqual(device.receive().topic, f"plant/{n}/key{n}")
            device.fence()


class InAStream(InMemory):
    jetstream = ""


class Deletions:
    def fill_and_free(self, device):
        def retain(topic, payload=b"", **options):
            return device.publish(topic, payload, 1, retain=True, **options)

        self.assertEqual([retain("small/kept", b"x"), retain("small/deleted", b"x")], [0, 0])
        self.assertIn(QUOTA_EXCEEDED, (retain(f"picture/{n}", PICTURE) for n in range(200)))
        # These markers are larger than any room that is left.
        for topic in ("small/none", "small/deleted", "small/deleted"):
            self.assertEqual(retain(topic, props=[("content_type", "x" * 55_000)]), 0, topic)
        self.assertEqual([retain(f"picture/{n}") for n in range(10)], [0] * 10)
        wait_until(lambda: retain("picture/new", PICTURE) == 0, "room")


class FullStore(Deletions, RetainedCase):
    serve = False
    jetstream = "max_file_store: 4MB"

    def frees(self):
        self.fill_and_free(self.connected())
        self.crash()
        self.assertEqual(self.values("small/+", "picture/7"), [("small/kept", b"x")])

    def test_of_the_server(self):
        self.frees()

    def test_of_the_account(self):
        self.server.stop()
        self.config += f'no_auth_user: a, accounts {{ A {{ jetstream {{ max_file: 1MB }}, users: [{user("a")}] }} }}'
        self.launch()
        self.frees()

    def test_of_the_stream(self):
        self.retain("small/kept", b"x")
        self.assertNotIn("error", self.edit(RETAINED, max_bytes=1 << 20, discard="new"))
        self.frees()


@troupe_only
class FullCluster(Deletions, MqttClusterCase):
    def test_the_next_leader_has_the_deletions(self):
        self.form("jetstream { max_file: 4MB }\n" + block())
        self.with_store()
        self.fill_and_free(self.connected(self.others(self.leader(RETAINED))[0], level=5))
        self.await_current(RETAINED)
        self.kill(self.leader(RETAINED))
        self.assertEqual(self.retained_at(self.leader(RETAINED), "small/+"), {"small/kept": b"x"})


if __name__ == "__main__":
    unittest.main()
