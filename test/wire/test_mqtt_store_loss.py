"""One server loses a stream of MQTT, or an account its JetStream. A channel learns of that by seconds of silence."""

import unittest

from harness import DEADLINE, wait_until
from harness.mqtt_store import RETAINED, STORE, RetainedCase, leave, login, user
from harness.server import patience


class Losses(RetainedCase):
    serve = False
    more = f"""no_auth_user: a
               accounts {{ A {{ jetstream: enabled, users: [{user("a")}] }}, B {{ jetstream: enabled, users: [{user("b")}] }} }}"""

    def setUp(self):
        super().setUp()
        self.enterContext(patience(DEADLINE + 10))

    def test_a_deleted_store_ends_all_sessions_and_publishes_their_wills(self):
        self.absent("away", "t")
        nats = self.client().send("SUB will 1\r\n").fence()
        there = self.subscribed("there", "u", will=("will", "gone", 1))
        self.assertTrue(self.asker().api(f"STREAM.DELETE.{STORE}")["success"])
        there.disconnect_code()
        self.assertTrue(nats.read_op().endswith(b"gone\r\n"))
        device = self.subscribed("away", "t")
        self.session("there")
        self.has_no_more(device, "t")

    def test_a_deleted_stream_of_retained_messages_is_created_again(self):
        self.retain("a", b"x")
        device = self.connected()
        self.assertTrue(self.asker().api(f"STREAM.DELETE.{RETAINED}")["success"])
        self.assertEqual(device.publish("b", b"x", 1, retain=True), 0)
        self.assertEqual(self.values("+"), [("b", b"x")])

    def test_a_removed_account_is_not_shown(self):
        self.subscribed("b", "t", **login("b"))
        self.server.reload(self.config.replace(f', B {{ jetstream: enabled, users: [{user("b")}] }}', ""))
        wait_until(lambda: not self.server.json("/mqttz")["accounts"], "the end of its channel")

    def test_a_reload_that_takes_jetstream_away_and_gives_it_back(self):
        device = self.subscribed("b", "t", **login("b"))
        self.server.reload(self.config.replace("B { jetstream: enabled,", "B {"))
        device.disconnect_code()
        watcher = self.subscriber("t", options=1, **login("b"))
        self.has_no_more(watcher, "t", **login("b"))
        self.server.reload(self.config)
        wait_until(lambda: self.device(level=4).login(clean=False, **login("b")) == 0, "a session")
        leave(self.resumed("b", **login("b")))


if __name__ == "__main__":
    unittest.main()
