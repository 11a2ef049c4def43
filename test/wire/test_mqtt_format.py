"""MQTT sessions in format 1 of their records. The archive is never written again: a failure here is a broken promise."""

import pathlib
import shutil
import subprocess

from harness import wait_until
from harness.mqtt import PUBCOMP, PUBREC, PUBREL, Message, ack_packet, publish_packet
from harness.mqtt_store import RetainedCase, payloads

ARCHIVE = pathlib.Path(__file__).parent / "golden/stores/mqtt-1.tar.gz"


class Released(RetainedCase):
    """The store of a killed server, with a record of each kind."""

    serve = False

    def setUp(self):
        super().setUp()
        self.server.stop()
        shutil.rmtree(self.folder)
        pathlib.Path(self.folder).mkdir()
        subprocess.run(["tar", "-xzf", ARCHIVE, "-C", self.folder], check=True)
        self.launch()

    def test_queues_are_whole(self):
        away = self.resumed("away")
        self.assertEqual([away.receive(ack=False) for _ in range(3)],
                         [Message("a", b"one", 1), Message("a/b c", b"two", 2), Message("a", b"once", 2)])
        self.assertEqual(payloads(self.resumed("worker2", level=4), 2), [b"j1", b"j2"])
        self.assertNotRegex(self.server.log(), r"\[(WRN|ERR)\] MQTT")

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

    def test_retained_messages_and_a_will_that_was_not_confirmed(self):
        wait_until(lambda: self.values("r/#") == [("r/1", b"kept"), ("r/2", b"own"), ("r/3", b"last")], "the will")
        self.assertEqual(self.retained("r/1")[0].props, [("user", ("k", "v"))])
