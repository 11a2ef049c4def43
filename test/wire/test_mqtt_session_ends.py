"""Persistent MQTT sessions when something ends: a connection, the server, an interval."""

import time
import unittest

from harness import wait_until
from harness.mqtt import DISCONNECT, NO_LOCAL, PUBACK, PUBCOMP, PUBREC, PUBREL, Message, ack_packet, packet, properties, publish_packet
from harness.mqtt_store import RETAINED, StoreCase, leave, numbers, payloads


class ExactlyOnce(StoreCase):
    """Each step is followed by `interrupt`."""

    serve = False
    level = 4

    def interrupt(self, device):
        device.raw.reset()

    def test_from_a_client(self):
        self.absent("reader", "once", options=2)
        device = self.session("writer")
        device.send(publish_packet("once", b"first", 2, 7)).acked(PUBREC, 7)
        self.interrupt(device)
        device = self.resumed("writer")
        device.send(publish_packet("once", b"first", 2, 7, dup=True)).acked(PUBREC, 7)
        device.send(ack_packet(PUBREL, 7)).acked(PUBCOMP, 7)
        self.interrupt(device)
        device = self.resumed("writer")
        device.send(ack_packet(PUBREL, 7)).acked(PUBCOMP, 7)
        device.send(publish_packet("once", b"second", 2, 7)).acked(PUBREC, 7)
        reader = self.resumed("reader")
        self.assertEqual([reader.receive(ack=False).payload for _ in range(2)], [b"first", b"second"])

    def test_a_repetition_reaches_no_live_subscriber(self):
        device = self.session("writer")
        device.send(publish_packet("once", b"first", 2, 7)).acked(PUBREC, 7)
        self.interrupt(device)
        watcher, device = self.subscriber("once"), self.resumed("writer")
        device.send(publish_packet("once", b"first", 2, 7, dup=True) + publish_packet("once", b"end")).acked(PUBREC, 7)
        self.assertEqual(watcher.receive().payload, b"end")

    def test_to_a_client(self):
        device = self.subscribed("reader", "once", options=2)
        self.tell("once", *numbers(2), qos=2)
        first, second = device.receive(ack=False), device.receive(ack=False)
        device.send(ack_packet(PUBREC, first.pid)).acked(PUBREL, first.pid)
        self.interrupt(device)
        device = self.resumed("reader")
        device.acked(PUBREL, first.pid)
        again = device.receive(ack=False)
        self.assertEqual((again, again.pid), (Message("once", b"1", 2, True), second.pid))
        device.send(ack_packet(PUBCOMP, first.pid)).acknowledge(again)
        self.shown("reader", in_flight=0)
        self.has_no_more(device, "once")


class ExactlyOnceAcrossCrashes(ExactlyOnce):
    def interrupt(self, device):
        self.crash()


class Restarts(StoreCase):
    serve = False

    def comes_back(self, interrupt):
        device = self.session("a", props=[("receive_maximum", 2)])
        device.subscribe("t/#", options=1 | NO_LOCAL, props=[("subscription", 9)])
        self.absent("b", "t/+")
        self.absent("member", "$share/g/t/x")
        leave(self.subscribed("ended", "t/x"))
        leave(self.connected("ended"))
        self.tell("t/x", *numbers(50))
        pids = [device.receive(ack=False).pid for _ in range(2)]
        interrupt()
        self.tell("t/x", b"50")
        device = self.resumed("a")
        got = [device.receive() for _ in range(51)]
        self.assertEqual(got, [Message("t/x", body, 1, n < 2, [("subscription", 9)]) for n, body in enumerate(numbers(51))])
        self.assertEqual([m.pid for m in got[:2]], pids)
        for name in ("b", "member"):
            self.assertEqual(payloads(self.resumed(name), 51), numbers(51))
        self.session("ended")
        wait_until(lambda: self.figures()["messages"] == 0, "the removal of all messages")

    def test_a_stop(self):
        self.comes_back(self.restart)

    def test_a_crash(self):
        self.comes_back(self.crash)

    def test_a_crash_under_load_loses_no_acknowledged_message(self):
        self.absent("reader", "load")
        publisher = self.connected()
        pids = [publisher.begin_publish("load", body, 1) for body in numbers(1000)]
        for pid in pids[:300]:
            publisher.acked(PUBACK, pid)
        self.crash()
        self.tell("load", b"end")
        got = [m.payload for m in iter(self.resumed("reader").receive, Message("load", b"end", 1))]
        self.assertEqual(got, numbers(max(300, len(got))))

    def test_acknowledged_messages_do_not_come_again_after_a_stop(self):
        device = self.subscribed("a", "t")
        self.tell("t", *numbers(3))
        payloads(device, 3)
        device.fence()
        self.restart()
        self.has_no_more(self.resumed("a"), "t")

    def test_a_session_expires_while_the_server_is_down(self):
        self.absent("brief", "t", props=[("session_expiry", 1)])
        self.absent("long", "t")
        left = time.time()
        self.server.stop()
        wait_until(lambda: time.time() > left + 1.1, "the expiry")
        self.launch()
        self.session("brief")
        self.resumed("long")

    def test_a_stop_publishes_a_will_once(self):
        self.absent("watcher", "will")
        self.session("a", will=("will", "gone", 1), will_retain=True)
        self.restart()
        device = self.resumed("watcher")
        self.assertEqual(device.receive().payload, b"gone")
        self.has_no_more(device, "will")
        self.assertEqual(self.asker().api(f"STREAM.INFO.{RETAINED}")["state"]["last_seq"], 1)

    def test_a_delayed_will_survives_a_crash(self):
        self.absent("watcher", "will")
        self.session("a", will=("will", "gone", 1, [("will_delay", 2)])).raw.close()
        self.shown("a", connected=False)
        self.crash()
        self.assertEqual(self.resumed("watcher").receive(), Message("will", b"gone", 1))

    def test_the_will_of_a_connection_that_a_crash_has_ended(self):
        self.absent("watcher", "will")
        self.session("a", will=("will", "gone", 1))
        self.crash()
        self.resumed("a").publish("will", b"back", 1)
        self.assertEqual(payloads(self.resumed("watcher"), 2), [b"gone", b"back"])


class Expiry(StoreCase):
    def test_of_a_session_counts_from_its_end(self):
        brief = [("session_expiry", 1)]
        stays = self.subscribed("stays", "e", props=brief)
        device = self.subscribed("brief", "e", props=brief)
        began = time.monotonic()
        leave(device)
        self.ended("brief")
        self.assertGreater(time.monotonic() - began, 0.99)
        self.session("brief")
        self.has_no_more(stays, "e")

    def test_disconnect_changes_the_interval(self):
        for name, first, last in (("shorter", 3600, 0), ("longer", 1, 0xFFFFFFFF)):
            self.session(name, props=[("session_expiry", first)]).send(packet(DISCONNECT, b"\0" + properties([("session_expiry", last)])))
        self.ended("shorter")
        self.assertNotIn("expires", self.shown("longer", connected=False))

    def test_a_resume_without_an_interval_is_the_last(self):
        self.absent("last", "last")
        self.tell("last", b"x")
        device = self.resumed("last", props=[("session_expiry", 0)])
        self.assertEqual(device.receive().payload, b"x")
        leave(device)
        self.ended("last")

    def test_of_messages(self):
        self.absent("queue", "queue")
        before = self.figures()["messages"]
        publisher = self.connected()
        for body, seconds in ((b"long", 100), (b"brief", 1)):
            publisher.publish("queue", body, 1, props=[("expiry", seconds)])
        wait_until(lambda: self.figures()["messages"] == before + 1, "the removal")
        device = self.resumed("queue")
        message = device.receive()
        self.assertEqual(message.payload, b"long")
        self.assertIn(dict(message.props)["expiry"], range(50, 100))
        self.has_no_more(device, "queue")


class Wills(StoreCase):
    def dies(self, name, delay, **options):
        """Returns when its socket was closed."""
        device = self.session(name, will=(name, "gone", 1, [("will_delay", delay)]), **options)
        began = time.monotonic()
        device.raw.close()
        return began

    def test_reach_live_and_absent_subscribers_once(self):
        self.absent("away", "both")
        watcher, nats = self.subscriber("both", options=2), self.client().send("SUB both 1\r\n").fence()
        props = [("content_type", "t"), ("user", ("a", "b"))]
        leave(self.session("polite", will=("both", "withdrawn", 1)))
        self.session("lost", will=("both", "stored", 2, props)).raw.close()
        self.assertEqual(watcher.receive(), Message("both", b"stored", 2, props=props))
        self.connected(will=("both", "clean", 1)).raw.close()
        self.assertEqual(watcher.receive().payload, b"clean")
        self.assertEqual([nats.read_op().split()[-1] for _ in range(2)], [b"stored", b"clean"])
        self.assertEqual(payloads(self.resumed("away"), 2), [b"stored", b"clean"])

    def test_follow_the_last_messages(self):
        watcher = self.subscriber("last")
        for n in range(15):
            device = self.session(f"last{n}", level=4, will=("last", "gone", 1))
            device.send(publish_packet("last", b"words", n % 3)).raw.close()
            self.assertEqual(payloads(watcher, 2), [b"words", b"gone"])

    def test_a_delay_and_a_return_within_it(self):
        watcher = self.subscriber("returns", "delayed")
        self.dies("returns", 2)
        self.shown("returns", connected=False)
        self.resumed("returns")
        began = self.dies("delayed", 2)
        self.assertEqual(watcher.receive().topic, "delayed")
        self.assertGreater(time.monotonic() - began, 1.99)

    def test_the_end_of_the_session_ends_the_delay(self):
        watcher = self.subscriber("expires", "cleaned")
        self.dies("cleaned", 1000)
        self.shown("cleaned", connected=False)
        self.connected("cleaned")
        self.assertEqual(watcher.receive().topic, "cleaned")
        self.dies("expires", 1000, props=[("session_expiry", 1)])
        self.assertEqual(watcher.receive().topic, "expires")

    def test_a_takeover_within_the_delay_publishes_none(self):
        watcher = self.subscriber("taken")
        self.session("taken", will=("taken", "gone", 1, [("will_delay", 1000)]))
        self.resumed("taken").publish("taken", b"back", 1)
        self.assertEqual(watcher.receive().payload, b"back")


if __name__ == "__main__":
    unittest.main()
