"""MQTT sessions in each format of their records. An archive is never written again: a failure here is a broken promise."""

import pathlib
import shutil
import subprocess

from harness import wait_until
from harness.mqtt import PUBCOMP, PUBREC, PUBREL, Message, ack_packet, publish_packet
from harness.mqtt_store import RETAINED, RetainedCase, leave, login, payloads, user

ARCHIVES = pathlib.Path(__file__).parent / "golden/stores"


class Archived(RetainedCase):
    serve = False

    def setUp(self):
        super().setUp()
        self.server.stop()
        shutil.rmtree(self.folder)
        pathlib.Path(self.folder).mkdir()
        subprocess.run(["tar", "-xzf", ARCHIVES / self.archive, "-C", self.folder], check=True)
        self.launch()


class Released(Archived):
    """The store of a killed server, with a record of each kind."""

    archive = "mqtt-1.tar.gz"

    def test_queues_are_whole(self):
        away = self.resumed("away")
        self.assertEqual([away.receive(ack=False) for _ in range(3)],
                         [Message("a", b"one", 1), Message("a/b c", b"two", 2), Message("a", b"once", 2)])
        self.assertEqual(payloads(self.resumed("worker2", level=4), 2), [b"j1", b"j2"])
        self.assertNotRegex(self.server.log(), r"\[(WRN|ERR)\] MQTT")

    def test_retained_messages_and_a_will_that_was_not_confirmed(self):
        api = self.asker().api
        wait_until(lambda: api(f"STREAM.INFO.{RETAINED}")["state"]["messages"] == 3, "the will")
        self.resumed("dead")  # by its CONNACK the will is routed too, and cannot reach the next subscriber as a live message
        self.assertEqual(self.values("r/#"), [("r/1", b"kept"), ("r/2", b"own"), ("r/3", b"last")])
        self.assertEqual(self.retained("r/1")[0].props, [("user", ("k", "v"))])


class ReleasedWithLinks(Archived):
    """Without links the server would publish the will of `busy` after a second, perhaps before anyone watches."""

    archive = Released.archive
    more = 'leafnodes { listen: "127.0.0.1:-1" }'

    def test_a_connected_client_goes_on(self):
        wills, watcher = self.watcher("wills/#"), self.watcher("a")
        busy = self.resumed("busy")
        self.assertEqual(wills.receive(), Message("wills/busy", b"gone"))
        busy.acked(PUBREL, 1)
        got = [busy.receive(ack=False) for _ in range(3)]
        named = [("subscription", 7)]
        self.assertEqual(got, [Message("q", b"flying", 2, True, named), Message("r/2", b"own", 1, retain=True),
                               Message("q", b"queued", 2, False, named)])
        self.assertEqual(got[0].pid, 2)
        busy.send(publish_packet("a", b"once", 2, 9, dup=True, props=())).acked(PUBREC, 9)
        self.assertEqual(busy.send(ack_packet(PUBREL, 9)).acked(PUBCOMP, 9), 0)
        self.has_no_more(watcher, "a")


class SecondFormat(Archived):
    """`wide` has 70 filters, one of them lowered to QoS 0 with a queue. A guest has been in `lock`."""

    archive = "mqtt-2.tar.gz"
    more = "no_auth_user: all, authorization { users: [%s, %s] }" % (user("all"), user("guest", 'permissions { subscribe: "hall.>" }'))

    def test_further_filters(self):
        self.shown("wide", subscriptions=70, queued=2, in_flight=1)
        wide = self.resumed("wide")
        self.assertEqual(payloads(wide, 3), [b"first", b"last", b"lowered"])
        self.has_no_more(wide, "w/68")

    def test_withheld_messages(self):
        guest = self.resumed("lock", **login("guest"))
        self.has_no_more(guest, "hall/end")
        leave(guest)
        self.shown("lock", user="all", queued=2, connected=False)
        self.assertEqual(payloads(self.resumed("lock"), 2), [b"1234", b"5678"])
