"""kill -9 under load: all that was acknowledged is there afterwards. KILL_ROUNDS=300 for a long run."""

import base64
import json
import os
import random
import unittest

from harness.client import pub
from harness.jetstream import Asker, StreamCase
from harness.server import Server, is_troupe, server_binary
from harness.stored import add_consumer, dump, fetch_one

ROUNDS = int(os.environ.get("KILL_ROUNDS", "3"))
KEPT = 1500  # by each stream: more than a round publishes
STREAMS = {"A": {}, "B": {}, "C": {"compression": "s2"}}


def body_of(number: int) -> bytes:
    return b"%9d" % number * (12_000 if number % 50 == 0 else number % 30 + 1)


@unittest.skipUnless(is_troupe(server_binary()), "reads the files of Troupe")
class Kill(StreamCase):
    config = ""

    def setUp(self) -> None:
        self.sent = 0
        self.acked: dict[tuple[str, int], int] = {}  # stream and sequence: the number of the message

    def publish_until_killed(self, server: Server, a: Asker, pick: random.Random) -> None:
        """The last answers are read while later messages are being written."""
        for turn in range(pick.randrange(6, 30)):
            for _ in range(30):
                self.sent += 1
                a.c.send(pub(f"{pick.choice('ABC')}.{self.sent % 7}", body_of(self.sent), f"_INBOX.a.p.{self.sent}"))
            for _ in range(30 if turn > 3 else 0):
                op = a.c.read_op()
                ack = json.loads(a.parts(op)[1])
                self.assertNotIn("error", ack)
                self.assertFalse((ack["stream"], ack["seq"]) in self.acked, f"{ack} was given out before")
                self.acked[ack["stream"], ack["seq"]] = int(op.split()[1].rsplit(b".", 1)[1])
        server.kill()
        a.c.close()

    def check_files(self, store: str, config: str, consumed: int) -> None:
        found, last, stream = {}, {}, ""
        for line in dump(store, "-c", config):
            if line["type"] == "stream":
                stream = line["name"]
                last[stream] = line["last_seq"]
            elif line["type"] == "consumer":
                self.assertEqual((line["ack_floor"]["stream_seq"], line["pending"]), (consumed, []))
            else:
                found[stream, line["seq"]] = base64.b64decode(line["data"])
        self.acked = {at: number for at, number in self.acked.items() if at[1] > last[at[0]] - KEPT}
        self.assertEqual([at for at, number in self.acked.items() if found.get(at) != body_of(number)], [])
        self.assertNotIn(("WORK", consumed), found)

    def run_rounds(self, block: str) -> None:
        store, config = self.folder(), os.path.join(self.folder(), "keys.conf")
        with open(config, "w", encoding="ascii") as f:
            f.write(block)
        for n in range(ROUNDS):
            server = self.start(block, store)
            self.assertNotRegex(server.log(), r"\[ERR\]|damaged")
            a = Asker(self, server)
            if n == 0:
                for name, more in STREAMS.items():
                    a.create(name, subjects=[name + ".*"], max_msgs=KEPT, **more)
                a.create("WORK", retention="workqueue")
                add_consumer(a, "WORK", "worker")
            self.assertEqual(a.publish("WORK", "job")["seq"], n + 1)
            a.ask(fetch_one(a, "WORK", "worker"), "+ACK")
            self.publish_until_killed(server, a, random.Random(n))
            self.check_files(store, config, n + 1)

    def test_durable(self) -> None:
        self.run_rounds("jetstream {}")

    def test_lazy(self) -> None:
        self.run_rounds("jetstream { sync_interval: 2m }")

    def test_encrypted(self) -> None:
        self.run_rounds("jetstream { key: key-of-the-killed }")
