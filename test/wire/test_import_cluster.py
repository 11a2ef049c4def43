"""`troupe store import` of the servers of a JetStream cluster, one after the other, into one folder."""

import pathlib
import re
import socket
import unittest
from typing import Any

from harness.jetstream import Asker, StreamCase
from harness.peer import debian_go_server, recent_go_server
from harness.server import Server, is_troupe, server_binary, wait_until
from harness.stored import add_consumer, dump, store_tool


def reaches_leader(a: Asker) -> bool:
    """A cluster that has just formed drops requests, so this does not wait for the answer to its own."""
    a.c.send("PUB $JS.API.STREAM.NAMES _INBOX.a.probe 0\r\n\r\n")
    return any(b"stream_names_response" in op and b'"error"' not in op for op in a.c.read_to_fence())


def fill(a: Asker) -> None:
    wait_until(lambda: "error" not in a.api("STREAM.CREATE.BOTH", {"name": "BOTH", "num_replicas": 2}), "both members")
    wait_until(lambda: a.ask("BOTH", "order")[1], "a responder")
    for tag in ("first", "second"):
        a.create(tag.upper(), placement={"tags": [tag]})
    for name in ("CACHE", "GONE"):
        a.create(name, storage="memory")
    add_consumer(a, "BOTH", "single", num_replicas=1)
    for name in ("quick", "gone"):
        add_consumer(a, "BOTH", name, mem_storage=True, num_replicas=1)
    for call in ("STREAM.DELETE.GONE", "CONSUMER.DELETE.BOTH.gone"):
        assert a.api(call)["success"]


@unittest.skipUnless(is_troupe(server_binary()), "a command of Troupe")
class Cluster(StreamCase):
    def member(self, binary: str, tag: str, store: str, route: str) -> Server:
        config = (f'server_name: {tag}, server_tags: [{tag}]\n'
                  f'cluster {{ name: c, listen: "127.0.0.1:-1", routes: ["nats://{route}"] }}')
        server = Server("-js", "-sd", store, config=config, binary=binary)
        self.addCleanup(server.kill)
        return server

    def stores(self, binary: str | None, crashes: bool) -> list[str]:
        """A crash leaves the assignments in the log of the meta group, a stop in its snapshot."""
        if binary is None:
            self.skipTest("no such Go server")
        stores = [self.folder(), self.folder()]
        with socket.socket() as unanswered:  # a member needs a route
            unanswered.bind(("127.0.0.1", 0))
            servers = [self.member(binary, "first", stores[0], f"127.0.0.1:{unanswered.getsockname()[1]}")]
            servers.append(self.member(binary, "second", stores[1], servers[0].ports["cluster"][0].split("//")[1]))
            askers = [Asker(self, server) for server in servers]
            for a in askers:
                wait_until(lambda a=a: reaches_leader(a), "a leader", 30)
            fill(askers[0])
            for store in stores:
                blocks = pathlib.Path(store, "jetstream/$G/streams/BOTH/msgs")
                wait_until(lambda blocks=blocks: any(b"order" in p.read_bytes() for p in blocks.glob("*.blk")), "each replica")
            for server in servers:
                if crashes:
                    server.kill()
                else:
                    server.stop()
        return stores

    def gaps(self, store: str, into: str) -> list[Any]:
        done = store_tool("import", store, into)
        self.assertEqual(done.returncode, 0, done.stderr)
        return re.findall(r"warning: \$G > (\w+: .*) (was kept in memory|is still missing)", done.stderr)

    def check_move(self, first: str, second: str) -> str:
        into = self.folder()
        self.assertIn(("SECOND: the stream", "is still missing"), self.gaps(first, into))
        self.assertEqual(self.gaps(second, into),
                         [('BOTH: consumer "quick"', "was kept in memory"), ("CACHE: the stream", "was kept in memory")])
        self.assertEqual([line.get("name") for line in dump(into)], ["BOTH", "single", None, "FIRST", "SECOND"])
        return into

    def test_a_recent_cluster_that_was_stopped(self) -> None:
        first, second = self.stores(recent_go_server(), crashes=False)
        into = self.check_move(first, second)
        done = store_tool("import", "--replace", first, into)
        self.assertEqual(done.returncode, 1)
        self.assertIn("--replace would drop the consumers of the others", done.stderr)
        for snapshot in pathlib.Path(first).glob("jetstream/*/_js_/_meta_/snapshots/*"):
            snapshot.write_bytes(snapshot.read_bytes()[1:])
        self.assertIn("cannot tell from", store_tool("import", first, into).stderr)

    def test_a_cluster_of_debian_that_crashed(self) -> None:
        """Its replicas differ in their times of creation."""
        self.check_move(*self.stores(debian_go_server(), crashes=True))


if __name__ == "__main__":
    unittest.main()
