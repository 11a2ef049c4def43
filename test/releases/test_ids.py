"""Message ids and consumers in memory over an upgrade, the way back, and the rise of the level."""

import pathlib
import unittest

from release_case import NEW, OLD

# isort: split
from harness import run_binary, wait_until
from harness.consumers import LONG
from harness.jetstream import header
from harness.replica_case import ON, Caller, ReplicaCase


class Ids(ReplicaCase):
    @property
    def a(self) -> Caller:
        return self.at(self.others()[0])

    def roll(self, binary: str) -> None:
        for node in self.cluster.nodes:
            node.stop()
            node.binary = binary
            self.cluster.start(node)
        self.assertNotRegex(self.cluster.log(), "damaged|quarantine|old copy")

    def send_orders(self, count: int, streams: str = "pi") -> None:
        """They get the same sequences each time."""
        for stream in streams:
            acks = [self.a.insist(f"{stream}.a", "x" * 500, header(Nats_Msg_Id=f"order-{n}")) for n in range(count)]
            self.assertEqual([ack["seq"] for ack in acks], list(range(1, count + 1)), stream)

    def test_there_back_and_there(self) -> None:
        nodes = self.plan([ON, ON, "jetstream { key: first-store-key }\n"])
        for node in nodes:
            node.binary = OLD
        self.cluster.start()
        self.stream("P", duplicate_window=LONG)
        self.stream("I", duplicate_window=LONG, retention="interest")
        self.stream("F", 1, duplicate_window=LONG)
        self.stream("M", storage="memory")
        self.a.consumer("C", "M")
        self.send_orders(4)
        self.roll(NEW)
        self.a.consumer("C", "F", mem_storage=True)
        self.send_orders(8, "pif")
        for stream in "PF":
            self.a.api(f"STREAM.PURGE.{stream}")
        wait_until(lambda: len([path for node in nodes for path in pathlib.Path(node.store).rglob("ids")]) >= 4, "files of ids")
        self.roll(NEW)  # the tables now have hashes too
        self.roll(OLD)
        self.send_orders(8)
        for stream in "pi":
            ack = self.a.insist(f"{stream}.a", "", header(Nats_Msg_Id="order-8", Nats_Expected_Last_Msg_Id="order-7"))
            self.assertEqual(ack.get("seq"), 9, ack)
        self.roll(NEW)
        self.assertEqual(run_binary("cluster", "upgrade", str(nodes[0].server.pid)).returncode, 0)
        self.a.consumer("D", "M")  # the catalog gets C no later
        self.cluster.kill()
        self.cluster.start()
        self.send_orders(9, "pif")
        for stream, names in ("F", ["C"]), ("M", ["C", "D"]):
            self.assertEqual(self.a.insist(f"$JS.API.CONSUMER.NAMES.{stream}")["consumers"], names)


if __name__ == "__main__":
    unittest.main()
