"""A client id that connects to another node of a cluster with JetStream."""

from harness import wait_until
from harness.mqtt_cluster import MqttClusterCase, account_of, await_session, payloads, troupe_only


@troupe_only
class Takeovers(MqttClusterCase):
    def test_the_will_precedes_the_first_message_of_the_new_client(self):
        a, b, c = self.three()
        watcher = self.subscriber(a, "state/+")
        for n, (here, there, was_clean, is_clean) in enumerate(
                (*pair, was, is_) for pair in ((a, b), (b, a), (b, c)) for was in (True, False) for is_ in (True, False)):
            with self.subTest(n=n, was_clean=was_clean, is_clean=is_clean):
                name, level = f"d{n}", 4 + n // 4 % 2
                old = self.connected(here, name, level, clean=was_clean, will=(f"state/{name}", b"gone", 1),
                                     props=[] if was_clean else [("session_expiry", 60)])
                new = self.connected(there, name, clean=is_clean)
                new.publish(f"state/{name}", b"back", 1)
                old.assert_taken_over()
                new.publish(f"state/{name}", b"end", 1)
                self.assertEqual(payloads(watcher.until()), [b"gone", b"back"])
                self.assertEqual(new.present, not was_clean and not is_clean)

    def test_a_client_without_will_or_session_is_taken_over(self):
        a, b, c = self.three()
        for node in (a, b, c):
            self.connected(node).publish("t", b"", 1)
        bystander, old = self.connected(b, "other", 5), self.connected(b, "plain", 5)
        old.publish("t", b"", 1)
        new = self.connected(c, "plain")
        old.assert_taken_over()
        for survivor in (new, bystander):
            self.assertEqual(survivor.publish("t", b"", 1), 0)

    def test_the_new_client_gets_the_session_or_ends_it(self):
        a, b, c = self.three()
        sender = self.connected(a)
        first = self.subscribed(self.persistent(b, "valve", False, 5), "t")
        sender.publish("t", b"in flight", 1)
        sent = first.receive(ack=False)
        second = self.persistent(c, "valve", True, 5)
        first.assert_taken_over()
        again = second.receive(ack=False)
        self.assertEqual((again.payload, again.pid, again.dup), (b"in flight", sent.pid, True))
        third = self.connected(b, "valve")
        second.assert_taken_over()
        self.assertFalse(third.present)
        self.subscribed(third, "u")
        sender.publish("t", b"for nobody", 1)
        sender.publish("u", b"end", 1)
        self.assertEqual(third.until(), [])
        wait_until(lambda: account_of(a.server)["store"]["messages"] == 0, "an empty store")

    def test_a_delayed_will_ends_with_a_resume_on_another_node(self):
        a, b, c = self.three()
        watcher = self.subscriber(a, "will")
        self.persistent(b, "returns", False, 5, will=("will", b"returns", 1, [("will_delay", 3)])).vanish()
        await_session(a.server, "returns", connected=False)
        self.persistent(c, "returns", True, 5)
        self.persistent(b, "stays-away", False, 5, will=("will", b"end", 1, [("will_delay", 3)])).vanish()
        self.assertEqual(watcher.until(), [])
