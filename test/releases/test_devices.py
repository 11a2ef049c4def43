"""MQTT messages between a node of this build and nodes of an earlier release."""

import unittest

from release_case import OLD

# isort: split
from harness.mqtt_cluster import MqttClusterCase, block
from harness.mqtt_scenarios import Relays
from harness.replica_case import ON


class Mixed(Relays, MqttClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.old, other, self.new = self.plan([ON + block()] * 3)
        self.old.binary = other.binary = OLD
        self.cluster.start()
        self.with_store()

    def test_a_service_passes_on_a_message_from_the_earlier_release(self) -> None:
        self.check_relay(self.old, self.new, self.new)

    def test_each_qos_reaches_both_releases_once(self) -> None:
        readers = [self.subscriber(at, "t", f"own/{n}", qos=2, clean=n < 2) for n, at in enumerate((self.old, self.new) * 2)]
        for sender in map(self.connected, (self.old, self.new)):
            for n, reader in enumerate(readers):
                self.await_path(sender, reader, f"own/{n}")
            for qos in range(3):
                for body in (b"one", b"end"):
                    sender.publish("t", body, qos)
                for reader in readers:
                    self.assertEqual([(m.payload, m.qos) for m in reader.until() + reader.settle()], [(b"one", qos)])


if __name__ == "__main__":
    unittest.main()
