"""MQTT's bounds that take long to reach: the silence of a store, and the most subscriptions."""

import time

from harness.mqtt import NO_RETAINED
from harness.mqtt_cluster import OnOneNode, OnThreeNodes, brief
from harness.server import patience, wanted_reactors


class CutOff(OnThreeNodes):
    def test_a_node_without_its_store_lets_sessions_and_wills_go(self):
        self.begin()
        self.enterContext(patience(70))
        self.absent(self.there, "watcher", "will")
        plain = self.subscriber(self.here, "live", qos=0)
        leaving = [self.connected(self.here, will=("will", b"gone", 1)),
                   self.persistent(self.here, "valve", False), self.subscriber(self.here, "t")]
        began = time.monotonic()
        self.kill(self.keeper, self.there)
        for device in leaving:
            self.assertEqual(device.last_words(), [])
            self.assertAlmostEqual(time.monotonic() - began, 30, delta=10)
        self.assertEqual(self.device(self.here).login(will=("will", b"refused", 1)), 3)
        self.connected(self.here).publish("live", b"end")
        self.assertEqual(plain.until(), [])

        self.cluster.start(self.keeper, self.there)
        self.persistent(self.here, "valve", True)
        watcher = self.persistent(self.there, "watcher", True)
        self.assertEqual(brief(watcher.take(1)), [("will", b"gone", 1)])
        self.connected(self.here, will=("will", b"end", 1)).vanish()
        self.assertEqual(watcher.until(), [])

    def configured(self, options="", more=""):
        """Each reactor has a channel, and each channel its own clock."""
        return super().configured(options, more).replace(f"reactors: {wanted_reactors() or 2}", "reactors: 1")


class Subscriptions(OnOneNode):
    def test_the_most_survive_a_crash(self):
        self.begin()
        device = self.persistent(self.here, "greedy", False, 5)
        for start in range(0, 250_000, 5000):
            topics = [f"g/{n}" for n in range(start, start + 5000)]
            self.assertEqual(device.subscribe(*topics, options=1 | NO_RETAINED), [1] * 5000)
        self.assertEqual(device.subscribe("more", options=1), [0x97])
        self.interrupt()
        device, sender = self.persistent(self.here, "greedy", True), self.connected(self.here)
        sender.publish("more", b"refused", 1)
        sender.publish("g/249999", b"end", 1)
        self.assertEqual(device.until(), [])

    def test_a_large_resume_has_its_connack_first_and_loses_nothing(self):
        self.begin()
        device, sender = self.persistent(self.here, "large", False, 5), self.connected(self.here)
        device.subscribe(*(f"g/{n}" for n in range(5000)), options=1 | NO_RETAINED)
        device.leave()
        waiting = [(f"g/{n}", b"waits", 1) for n in (4999, 0, 2500)]
        for message in waiting:
            sender.publish(*message)
        device = self.persistent(self.here, "large", True, 5)
        sender.publish("g/4999", b"end", 1)
        self.assertEqual(brief(device.until()), waiting)
