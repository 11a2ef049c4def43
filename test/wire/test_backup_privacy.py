"""No client, leaf node, import or stream gets anything of `troupe backup`, `restore` and `redrive`'s reads."""

import os
import pathlib
import unittest

from harness import Server, pub
from harness.client import RawClient
from harness.commands import command, texts
from harness.jetstream_cluster import Node
from harness.regions import ACCOUNTS, RegionCase
from harness.reload_case import troupe_only
from harness.replica_case import Caller

SHARING = """accounts {
  A { jetstream: enabled, users: [{user: a, password: a}], exports: [{stream: ">"}]
      mappings: { "_TROUPE.>": "mapped.>", "$JS.SNAPSHOT.>": "mapped.>", "$JS.API.STREAM.SNAPSHOT.>": "mapped.>" } }
  B { users: [{user: b, password: b}], imports: [{stream: {account: A, subject: ">"}, prefix: a}] }
}
no_auth_user: a
"""
TRACES = (b"_TROUPE", b"$NRG", b"SNAPSHOT", b"RESTORE", b"sNaPpY", b"MSG.GET", b"STREAM.NAMES")


@troupe_only
class Privacy(RegionCase):
    def setUp(self) -> None:
        self.to = str(pathlib.Path(self.folder()) / "backups")

    def listener(self, server: Server, user: str) -> RawClient:
        c: RawClient = Caller(self, server, user=user, **{"pass": user}).c
        c.send("SUB > 90\r\nSUB $NRG.*.> 91\r\nSUB > group 92\r\n").read_to_fence()
        return c

    def fill(self, a: Caller, count: int) -> None:
        a.c.send(b"".join(pub("s.a", os.urandom(100_000)) for _ in range(count)))
        a.store("s.last")

    def test_one_server_publishes_nothing(self) -> None:
        server = self.start(SHARING + "reactors: 3\n")
        a = Caller(self, server)
        a.create("ALL", subjects=[">"], no_ack=True)
        a.c.send(pub("event", os.urandom(300_000)))
        a.api("STREAM.INFO.ALL")
        listeners = [self.listener(server, user) for user in "ab"]
        lines = command(server, "backup", self.to)
        self.assertEqual([one["event"] for one in lines], ["saved", "summary"])
        command(server, "redrive", "ALL", "--account", "A", "--dry-run", code=1)
        self.assertIn(" 0 of them new", texts(command(server, "backup", self.to), "saved")["A ALL"])
        self.assertEqual([c.read_to_fence() for c in listeners], [[], []])

    def there_and_back(self, via: Node, far: Node, **config: object) -> None:
        """The stream is larger than the window of a transfer beyond a leaf connection."""
        self.make(far, "S", num_replicas=1, **config)
        self.fill(self.at(far), 15)
        listeners = [self.listener(node.server, user) for node in self.cluster.running() for user in ("a", "sys")]
        self.assertEqual([one["event"] for one in command(via.server, "backup", self.to)], ["saved", "summary"])
        self.at(far).insist("$JS.API.STREAM.DELETE.S")
        self.assertIn("16 messages", texts(command(via.server, "restore", self.to), "restored")["A S"])
        heard = b"".join(op for c in listeners for op in c.read_to_fence())
        self.assertIn(b"STREAM.DELETE.S", heard)
        self.assertEqual([trace for trace in TRACES if trace in heard], [])

    def test_behind_a_route(self) -> None:
        nodes = self.plan([ACCOUNTS + f"jetstream {{}}\nserver_tags: [t{n}]\n" for n in range(3)])
        self.cluster.start()
        self.there_and_back(nodes[0], nodes[1], placement={"tags": ["t1"]})

    def test_behind_a_gateway(self) -> None:
        east, west = self.regions(east=2, west=2)
        self.add_gateways(east, west)
        self.start_regions(east, west)
        self.there_and_back(east[0], west[0], placement={"cluster": "west"})

    def test_behind_a_leaf_connection(self) -> None:
        hub, edge = self.regions(hub=2, edge=2)
        self.add_leaf(hub, edge, "SYS", "A")
        self.start_regions(hub, edge)
        self.there_and_back(hub[0], edge[0], placement={"cluster": "edge"})
        self.at(hub[0]).insist("$JS.API.STREAM.DELETE.S")
        self.there_and_back(edge[0], hub[0], placement={"cluster": "hub"})


if __name__ == "__main__":
    unittest.main()
