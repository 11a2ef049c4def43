"""The pause of a migration reads nothing again, begins only if all traffic can be held, and is not given up by a timer."""

import os
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import hpub, wait_until
from harness.consumers import LONG
from harness.jetstream import header
from harness.jetstream_cluster import Node
from harness.migration import ACCOUNTS, COMPARISON, HOLD, LOCATE, MIGRATING, RELEASE, SERVE, SNAPSHOT, MigrationCase, TrappedMigration, read_bytes
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.server import free_port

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
class Scaling(MigrationCase):
    def test_moved_streams_keep_messages_ids_and_consumers(self) -> None:
        self.begin()
        kinds = {f"{storage.upper()}{replicas}": (storage, replicas) for storage in ("file", "memory") for replicas in (1, 3)}
        for name, (storage, replicas) in kinds.items():
            self.make(name, storage=storage, num_replicas=replicas, duplicate_window=LONG)
            self.a.insist(f"{name.lower()}.a", "old", header(Nats_Msg_Id="old"))
            self.a.consumer(stream=name)
            self.reader(self.cluster.nodes[0]).pull(f"{name}.C").next()
        self.migrate()
        self.go.kill()
        for name, (_, replicas) in kinds.items():
            for last, wanted in enumerate((4 - replicas, replicas), 2):
                config = self.a.insist(f"$JS.API.STREAM.INFO.{name}")["config"]
                self.assertNotIn("error", self.a.insist(f"$JS.API.STREAM.UPDATE.{name}", config | {"num_replicas": wanted}))
                wait_until(lambda n=name, w=wanted: sum(one["current"] for one in self.group(n).get("replicas", [])) == w - 1, "the scaling")
                self.assertEqual(self.a.insist(f"{name.lower()}.a", "", header(Nats_Msg_Id="old"))["seq"], 1)
                self.assertEqual(self.a.store(f"{name.lower()}.a"), last)
                info = self.a.insist(f"$JS.API.CONSUMER.INFO.{name}.C")
                self.assertEqual((info["num_ack_pending"], info["num_pending"]), (1, last - 1), name)


@troupe_only
class PastReturn(TrappedMigration):
    def outlasts(self, patterns: list[bytes], awaited: str) -> None:
        self.begin()
        self.make("S")
        self.a.store("s.a", "before")
        self.trap.arm(patterns, lambda: None, drops=True)
        run = self.start_migrate()
        self.await_wait(run, awaited)
        self.trap.disarm()
        self.assertRegex(run.communicate(timeout=120)[0], "moved A > S: .*; compared")
        self.assertEqual((run.returncode, self.a.store("s.a", "after")), (0, 2))

    def test_a_lost_order_to_serve_is_repeated(self) -> None:
        self.outlasts([SERVE], "its copy to start")

    def test_a_lost_release_is_repeated(self) -> None:
        self.outlasts([RELEASE], "all servers to reach it")


@troupe_only
class LateComparison(TrappedMigration):
    def release_uncompared(self, isolates: bool = False) -> "tuple[subprocess.Popen[str], Node]":
        """The run waits for its comparison until `result_of`. Also returns a node without the stream."""
        nodes, bystanders = self.begin(), list[Node]()
        self.make("S", num_replicas=1)
        self.a.store("s.a", "before")
        self.a.consumer()

        def choose() -> None:
            bystanders.extend(one for one in nodes[1:] if "is being copied" not in one.server.log())
            if isolates:
                self.trap.isolate(bystanders[0].name)

        self.trap.lost = COMPARISON
        self.trap.arm([RELEASE], choose)
        run = self.start_migrate()
        wait_until(lambda: run.poll() is not None or bystanders, "the release", 60)
        self.assertEqual(self.a.store("s.a", "after"), 2)
        return run, bystanders[0]

    def result_of(self, run: "subprocess.Popen[str]", code: int) -> str:
        if run.poll() is not None:
            self.fail(f"the run has ended before its comparison: {run.communicate()[0]}")
        self.trap.lost = None
        return self.output_of(run, code)

    def test_the_work_of_clients_is_no_difference(self) -> None:
        run, node = self.release_uncompared()
        self.a.ask(self.reader(node).pull().next().reply, "+ACK")
        self.assertRegex(self.result_of(run, 0), "moved A > S: .*; compared")

    def test_new_messages_hide_none_that_the_copy_lacks(self) -> None:
        run, _ = self.release_uncompared()
        self.assertEqual(self.at_go().store("$TROUPE.MOVED.S", "left behind"), 2)
        self.a.store("s.a", "beyond")
        self.assertRegex(self.result_of(run, 1), "sequences 2 to 2 after the copy. Troupe LACKS them")

    def test_a_node_without_routes_is_released_at_its_return(self) -> None:
        run, node = self.release_uncompared(isolates=True)
        self.trap.isolate("")
        self.at(node).c.deadline = 30
        self.assertEqual(self.at(node).store("s.a", "held"), 3)
        self.assertRegex(self.result_of(run, 0), "moved A > S: .*; compared")


@troupe_only
class LateServer(TrappedMigration):
    def newcomer(self) -> Node:
        node = Node("newcomer", self.folder(), MIGRATING)
        node.routes = self.go.nodes + self.cluster.nodes
        self.trap.insert([node])
        self.cluster.nodes.append(node)
        return node

    def join_during_the_copy(self, *args: str) -> str:
        """The run waits for the ack of a delivery before its pause."""
        nodes = self.begin()
        self.make("S")
        for _ in range(2):
            self.a.store("s.a", "before")
        self.a.consumer()
        job, later = self.reader(nodes[0]).pull(batch=2).take(2)
        self.a.ask(later.reply, "+ACK")
        run = self.start_migrate(*args)
        wait_until(lambda: "oldest deliveries" in str(nodes[0].server.json("/statusz")), "the wait for the ack", 60)
        self.cluster.start(node := self.newcomer())
        self.a.ask(job.reply, "+ACK")
        text = run.communicate(timeout=120)[0]
        self.assertEqual((run.returncode, self.at(node).store("s.a", "after")), (0, 3), text)
        return text

    def test_a_new_member_has_the_stream_copied_again(self) -> None:
        self.assertRegex(self.join_during_the_copy(), "moved A > S: .*; compared")
        self.assertEqual(self.cluster.log().count("is being copied"), 2)

    def test_a_forced_run_warns_of_a_new_member(self) -> None:
        self.assertIn('warning A > S: server "newcomer" has joined', self.join_during_the_copy("--force"))

    def test_a_server_that_has_yet_to_join_holds_no_client(self) -> None:
        nodes = self.begin()
        self.make("S")
        self.trap.arm([rb"\$NRG\.T\..*newcomer"], lambda: None, drops=True)
        (node := self.newcomer()).start()
        self.client(node.server)
        wait_until(lambda: "newcomer" in str(nodes[0].server.json("/routez")), "its route")
        self.assertRegex(self.migrate(code=1), 'server "newcomer" has 1 client')
        self.assertEqual(self.served_here(), set())

    def test_a_silent_node_is_not_taken_for_the_one_that_copies(self) -> None:
        self.begin()
        self.make("S")
        self.trap.arm([LOCATE], lambda: None, drops=True)
        self.assertRegex(self.migrate(code=1), 'failed A > S: server "n.": it does not answer')
        self.assertEqual(self.a.store("s.a"), 1)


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
