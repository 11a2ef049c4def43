"""MQTT while its streams change their leader, or have none."""

import signal
import threading

from harness import wait_until
from harness.mqtt import PUBACK
from harness.mqtt_cluster import RETAINED, STORE, MqttClusterCase, block, brief, numbers, payloads, troupe_only
from harness.replica_case import ON
from harness.server import patience

COUNT = 150


@troupe_only
class Failover(MqttClusterCase):
    def setUp(self):
        self.enterContext(patience(30))

    def step_down(self, stream):
        old = self.leader(stream)
        self.lead(self.others(old)[0], stream)

    def check_flow(self, b, c, faults):
        """Publishers on `b` and `c` send with QoS 1 and 2. `faults` has what happens after so many with QoS 2."""
        self.absent(b, "away", "t/+", qos=2)
        receivers = {"persistent": self.subscribed(self.persistent(b, "valve", False), "t/+", qos=2),
                     "MQTT 5": self.subscribed(self.persistent(c, "pump", False, 5), "t/+", qos=2),
                     "clean": self.subscriber(c, "t/+", qos=2, will=("t/will", b"", 1)),
                     "shared": self.subscriber(b, "$share/g/t/+")}
        readers = {name: self.in_background(receiver.until) for name, receiver in receivers.items()}
        sent, is_over = [], threading.Event()

        def endless():
            while not (sent and is_over.is_set()):
                sent.append(b"%d" % len(sent))
                yield sent[-1]

        ones = self.in_background(self.connected(b, level=5).pour, "t/1", endless(), 1, 4)
        clean_twos = self.in_background(self.connected(b).pour, "t/3", numbers(COUNT), 2, 2)
        sender = self.persistent(c, "sensor", False)
        try:
            sender.pour("t/2", numbers(COUNT), 2, after=lambda count: count in faults and faults[count]())
        finally:
            is_over.set()
        ones.result()
        clean_twos.result()
        sender.publish("t/2", b"end", 2)
        readers["absent"] = self.in_background(self.persistent(c, "away", True).until)
        for name, reader in readers.items():
            got = reader.result()
            for topic, expected in (("t/1", sent), ("t/2", numbers(COUNT)), ("t/3", numbers(COUNT)), ("t/will", [])):
                with self.subTest(name, topic=topic):
                    self.assertEqual(b" ".join(m.payload for m in got if m.topic == topic), b" ".join(expected))
        for receiver in receivers.values():
            self.assertEqual(receiver.settle(), [])

    def test_the_leader_of_the_store_steps_down(self):
        _, b, c = self.three()
        self.check_flow(b, c, {n: lambda: self.step_down(STORE) for n in (30, 60, 90)})

    def test_the_leader_of_the_store_is_killed(self):
        a, b, c = self.three()
        self.check_flow(b, c, {50: a.kill})

    def test_the_leader_of_the_store_stands_still_and_returns(self):
        a, b, c = self.three()
        self.check_flow(b, c, {50: lambda: a.server.signal(signal.SIGSTOP), 100: lambda: a.server.signal(signal.SIGCONT)})

    def check_retained(self, b, c, fault):
        sender, receiver = self.connected(b), self.subscriber(c, "r")
        self.await_path(sender, receiver, "r", 1)  # the new subscription has read the retained messages
        reader = self.in_background(receiver.take, COUNT)
        sender.pour("r", numbers(COUNT), 1, after=lambda count: count == 50 and fault(), retain=True)
        self.assertEqual(payloads(reader.result()), numbers(COUNT))
        self.assertEqual(self.retained_at(c, "r"), {"r": b"%d" % (COUNT - 1)})

    def test_the_leader_of_the_retained_messages_steps_down(self):
        _, b, c = self.three()
        self.check_retained(b, c, lambda: self.step_down(RETAINED))

    def test_the_leader_of_both_streams_is_killed(self):
        a, b, c = self.three()
        self.lead(a, RETAINED)
        self.check_retained(b, c, a.kill)

    def test_a_client_of_the_killed_leader_resumes_at_once(self):
        a, b, c = self.three('js_api_timeout: "20s"')
        watcher = self.subscriber(c, "state")
        old = self.subscribed(self.persistent(a, "valve", False, will=("state", b"gone", 1)), "t", qos=2)
        self.connected(b).pour("t", numbers(5), 2)
        held = [old.receive(ack=False) for _ in range(5)]
        self.kill(a)
        new = self.persistent(b, "valve", True)
        self.assertEqual([(m.payload, m.pid, m.dup) for m in new.take(5)], [(m.payload, m.pid, True) for m in held])
        new.settle()
        new.publish("state", b"end", 1)
        self.assertEqual(payloads(watcher.until()), [b"gone"])

    def test_all_nodes_are_killed(self):
        a, b, c = self.three()
        self.absent(a, "valve", "t", qos=2)
        self.connected(b).pour("t", numbers(50), 2, retain=True)
        self.cluster.kill()
        self.cluster.start()
        self.leader(STORE)
        back = self.persistent(c, "valve", True)
        self.connected(a).publish("t", b"end", 2)
        self.assertEqual(payloads(back.until()), numbers(50))
        self.assertEqual(self.retained_at(b, "t"), {"t": b"49"})

    def test_without_a_quorum(self):
        a, b, c = self.three()
        stored = self.subscribed(self.persistent(a, "valve", False), "t")
        live, waiting, quick = self.subscriber(a, "quick", qos=0), self.connected(a), self.connected(a)
        waiting.publish("t", b"before", 1)
        self.assertEqual(payloads(stored.take(1)), [b"before"])
        a.reload(ON + block('js_api_timeout: "2s"'))  # only for the logins that have to fail
        self.kill(b, c)
        pid = waiting.begin_publish("t", b"waits", 1)
        self.assertEqual(self.device(a).login("pump", clean=False, will=("t", b"of a refused client", 1)), 3)
        self.assertEqual(self.device(a, 5).login("pump", clean=False, props=[("session_expiry", 60)]), 0x88)
        late = self.connected(a, will=("t", b"will", 1))
        late.publish("quick", b"behind any old will")
        for sender in (quick, self.connected(a)):
            sender.publish("quick", b"goes on")
            self.assertEqual(payloads(live.take(1)), [b"goes on"])
        quick.publish("t", b"live")
        self.assertEqual(payloads(stored.take(1)), [b"live"])
        waiting.fence()
        wait_until(lambda: "mqtt_store" in a.problems(), "the problem in /statusz")

        self.cluster.start(b, c)
        self.assertEqual(waiting.acked(PUBACK, pid), 0)
        self.assertEqual(brief(stored.take(1)), [("t", b"waits", 1)])
        self.assertEqual(payloads(live.take(1)), [b"behind any old will"])
        late.publish("t", b"after", 1)
        late.vanish()
        self.assertEqual(payloads(stored.take(2)), [b"after", b"will"])
        self.persistent(b, "pump", False)
