"""The drivers of test_failover.py work on while their streams move from nats-server, and the `nats` tool takes one back."""

import subprocess
import unittest
from collections import Counter

import test_failover
from driven import Driven
from harness.migration import MigrationCase
from harness.peer import nats_tool
from harness.reload_case import troupe_only


@troupe_only
@unittest.skipUnless(test_failover.LIBRARIES, "no client library")
class Migration(MigrationCase):
    go_on = test_failover.Failover.go_on
    nothing_is_lost = test_failover.Failover.nothing_is_lost

    def test_streams_buckets_and_objects_move_under_their_clients(self) -> None:
        nodes = self.begin()
        self.make("FIRST")  # nats-server can place three replicas from now on
        self.clients = [Driven(self, library, f"nats://127.0.0.1:{node.server.port}")
                        for library, node in zip(test_failover.LIBRARIES, nodes, strict=False)]
        for client in self.clients:
            client.do("start 3")
        self.go_on()
        self.assertEqual(self.served_here(), set())
        moved = {one["stream"] for one in self.events() if one["event"] == "moved"}
        self.assertEqual(moved, {"FIRST", *test_failover.STREAMS})
        self.go_on()
        self.go.kill()
        self.go_on()
        for client in self.clients:
            self.nothing_is_lost(client)
            for reader in test_failover.READERS[client.library]:
                sent = Counter(client.said("put" if reader == "watch" else "written"))
                self.assertEqual(Counter(client.said(reader)) - sent, {}, f"{client.library} {reader} got a number twice")

    def test_the_way_back(self) -> None:
        nodes, backup = self.begin(), self.folder() + "/S"
        tool = nats_tool() or self.skipTest("no nats tool")
        self.make("S")
        self.a.consumer()
        self.a.store("s.a", "before")
        self.migrate()
        self.a.store("s.a", "after")
        self.a.ask(self.reader(nodes[1]).pull().next().reply, "+ACK")
        for command in (["backup", "stream", "S", backup], ["stream", "rm", "S", "--force"], ["backup", "restore", "stream", backup]):
            done = subprocess.run([tool, "-s", f"127.0.0.1:{nodes[0].server.port}", *command], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.cluster.stop()
        old = self.at_go()
        self.assertEqual(old.store("s.a", "back"), 3)
        self.assertEqual([one.body for one in self.reader(self.go.nodes[1]).drain()], [b"after", b"back"])


if __name__ == "__main__":
    unittest.main()
