"""The pause of a migration reads nothing again, begins only if all traffic can be held, and is not given up by a timer."""

import os
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import hpub, wait_until
from harness.consumers import LONG
from harness.jetstream import header
from harness.jetstream_cluster import Node
from harness.migration import ACCOUNTS, SNAPSHOT, MigrationCase, TrappedMigration, copy_order, desk_order, read_bytes
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.server import free_port

HOLD, RELEASE, SERVE = desk_order(3), desk_order(6), copy_order(2)
MB = 10**6


@troupe_only
class Reads(TrappedMigration):
    def fill(self, megabytes: int) -> int:
        """Each message has a subject and an id of its own. Returns their number."""
        old, count = self.at_go(), megabytes * 100
        for n in range(0, count, 100):
            old.c.send(b"".join(hpub(f"s.{m % 2}.{m}", header(Nats_Msg_Id=f"old{m}"), os.urandom(5000).hex()) for m in range(n, n + 99)))
            self.assertEqual(old.publish(f"s.1.{n + 99}", "", header(Nats_Msg_Id=f"old{n + 99}"))["seq"], n + 100)
        old.c.close()
        wait_until(lambda: not self.go.nodes[0].server.json("/varz")["connections"], "the close")
        return count

    def publish(self, done: threading.Event) -> list[int]:
        a, sequences = Caller(self, self.cluster.nodes[0].server), list[int]()
        while not done.wait(0.02):
            sequences.append(a.publish("s.live", "", header(Nats_Msg_Id=f"new{len(sequences)}"))["seq"])
        return sequences

    def read_in_pause(self, megabytes: int, **config: object) -> int:
        """Returns the bytes that all nodes read from the hold to the release."""
        nodes, marks, done = self.begin(), [], threading.Event()
        self.make("S", duplicate_window=LONG, **config)
        count = self.fill(megabytes)
        self.a.consumer(filter_subject="s.1.*", max_ack_pending=-1, headers_only=True)
        reader = self.reader(nodes[0]).pull(batch=count // 2)
        self.assertEqual([reader.next().seq for _ in range(count // 2)][-1], count)

        def begin_count() -> None:
            marks.append(read_bytes(nodes))
            self.trap.arm([RELEASE], lambda: marks.append(read_bytes(nodes)))

        self.trap.arm([HOLD], begin_count)
        with ThreadPoolExecutor(1) as pool:
            publisher = pool.submit(self.publish, done)
            try:
                self.migrate()
            finally:
                done.set()
            stored = {"old0": 1, f"old{count - 1}": count} | {f"new{n}": seq for n, seq in enumerate(publisher.result())}
        self.go.kill()
        self.check_moved(stored, count // 2)
        if config.get("storage") != "memory":
            self.cluster.kill()
            self.cluster.start()
            self.check_moved(stored, count // 2)
        return marks[1] - marks[0]

    def check_moved(self, ids: dict[str, int], unacknowledged: int) -> None:
        a = self.at(self.cluster.nodes[0])
        self.assertEqual({name: a.insist("s.live", "", header(Nats_Msg_Id=name))["seq"] for name in ids}, ids)
        info = a.insist("$JS.API.CONSUMER.INFO.S.C")
        self.assertEqual((info["num_ack_pending"], info["num_pending"]), (unacknowledged, 0))

    def test_a_paged_stream(self) -> None:
        self.assertLess(self.read_in_pause(40, num_replicas=1), 1 * MB)

    def test_a_resident_stream(self) -> None:
        self.assertLess(self.read_in_pause(5, num_replicas=1, retention="workqueue"), 1 * MB)

    def test_three_replicas(self) -> None:
        self.assertLess(self.read_in_pause(40), 30 * MB, "more than the first pieces for two replicas")

    def test_a_memory_stream_keeps_its_ids(self) -> None:
        self.read_in_pause(1, storage="memory")


@troupe_only
class PastReturn(TrappedMigration):
    def outlasts(self, patterns: list[bytes], awaited: str) -> None:
        nodes = self.begin()
        self.make("S")
        self.a.store("s.a", "before")
        self.trap.arm(patterns, lambda: None, drops=True)
        run = self.start_migrate()
        wait_until(lambda: run.poll() is not None or f"waiting for {awaited}" in str(nodes[0].server.json("/statusz")), "the wait", 60)
        self.trap.disarm()
        self.assertRegex(run.communicate(timeout=120)[0], "moved A > S: .*; compared")
        self.assertEqual((run.returncode, self.a.store("s.a", "after")), (0, 2))

    def test_a_lost_order_to_serve_is_repeated(self) -> None:
        self.outlasts([SERVE], "its copy to start")

    def test_a_lost_release_is_repeated(self) -> None:
        self.outlasts([RELEASE], "all servers to reach it")


@troupe_only
class LateClient(TrappedMigration):
    def test_a_client_that_comes_during_the_copy_prevents_the_pause(self) -> None:
        self.begin()
        self.make("S")
        self.trap.arm([SNAPSHOT], self.at_go)
        self.assertRegex(self.migrate(code=1), 'S: nats-server "gon0" has 1 client.*--force')
        self.assertEqual((self.a.store("s.a"), self.served_here()), (1, set()))


@troupe_only
class Strangers(MigrationCase):
    def stranger(self, route: Node, binary: str | None, options: str = "") -> None:
        """Starts a server without JetStream, and gives it a client."""
        node = Node("stranger", self.folder(), ACCOUNTS)
        node.binary, node.routes, node.cluster_options = binary, [route], options
        self.addCleanup(node.kill)
        node.start()
        self.client(node.server)
        wait_until(lambda: "stranger" in str(route.server.json("/routez")), "its route")

    def test_a_nats_server_that_only_another_node_reaches(self) -> None:
        nodes = self.begin()
        self.make("S")
        self.stranger(nodes[1], self.go.nodes[0].binary, f'advertise: "127.0.0.1:{free_port()}"')
        self.assertRegex(self.migrate(code=1), "does not answer this one, so its clients are unknown")
        self.assertEqual(self.served_here(), set())

    def test_a_server_of_troupe_without_jetstream(self) -> None:
        nodes = self.begin()
        self.make("S")
        self.stranger(nodes[0], None)
        self.assertRegex(self.migrate(code=1), 'server "stranger" has 1 client.*a server of this JetStream cluster')
        self.assertEqual(self.served_here(), set())


if __name__ == "__main__":
    unittest.main()
