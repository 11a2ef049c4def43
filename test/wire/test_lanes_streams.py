"""The lanes of JetStream, on one server and in a cluster. See test_lanes.py."""

import contextlib
import itertools
import json
import os
import pathlib
import tempfile
import threading
import unittest
from typing import Any

from harness import Server, pub, run_binary
from harness.backup import restore, snapshot
from harness.jetstream import Asker, StreamCase
from harness.jetstream_cluster import Node
from harness.lane_case import FLAG, REASON, LaneCase
from harness.leases import slow_open
from harness.replica_case import ON, Caller, ReplicaCase
from harness.status_case import problems
from test_monitor_login import APP, OPEN, ask, basic, config, letters

S = 'stream "S"'
LARGE = "x" * 200_000


class OneServer(LaneCase, StreamCase):
    def begin(self, store: str = "", **stream: Any) -> Caller:
        """Starts a server with the stream S, and a stream in memory that no fault may disturb."""
        server = self.boot(ON, "-sd", store or self.folder())
        self.other = Caller(self, server)
        self.other.create("OTHER", storage="memory")
        self.other.create("S", subjects=["s.>"], **stream)
        self.stored = 0
        return Caller(self, server)

    def assert_serves(self) -> None:
        super().assert_serves()
        self.stored += 1
        self.assertEqual(self.other.publish("OTHER")["seq"], self.stored)

    def test_commit(self) -> None:
        a = self.begin()
        a.create("T")
        self.assertEqual(self.held(lambda: a.publish("s.a", "kept"), S)["seq"], 1)
        self.assertIn("error", self.thrown(lambda: a.publish("s.a", "refused"), S))
        self.assertEqual(a.publish("T")["seq"], 1)
        self.eventually(lambda: (a.attempt("s.a", "next") or {}).get("seq"), "a stored message")
        self.assertEqual(list(a.bodies().values()), [b"kept", b"next"])

    def test_sync(self) -> None:
        """The commit thread syncs the files that its helpers leave."""
        a = self.begin()
        a.create("T")

        def sync_two_files() -> None:
            """The messages that arrive during one commit share the next, and are too large for the journal."""
            a.c.send(b"".join(pub(name, "x" * 70_000, f"{a.inbox}.large") for name in ["s.a", "T"] * 8))
            for _ in range(16):
                self.assertIn(b'"seq"', a.c.read_op())

        def sync_until(field: str) -> None:
            self.await_row(lambda row: row[field] or sync_two_files(), field)

        self.held(self.await_idle, begin=lambda: sync_until("jobs"), meanwhile=sync_two_files)
        self.thrown(lambda: sync_until("failures"))

    def test_manager(self) -> None:
        """The fault precedes the manager's step, so the request still succeeds."""
        a = self.begin()
        self.held(lambda: a.create("T"))
        self.thrown(lambda: a.create("U"))
        a.create("V")
        self.assertEqual([a.store(name) for name in "TUV"], [1, 1, 1])

    def test_stream_files(self) -> None:
        a = self.begin()
        a.store("s.a", "kept")
        self.held(lambda: a.create("T"), 'stream "T"')
        self.assertIn("error", self.thrown(lambda: a.api("STREAM.CREATE.U", {"name": "U"}), 'stream "U"'))
        a.create("U")
        self.assertEqual([a.store(name) for name in "TU"], [1, 1])
        update = {"name": "S", "subjects": ["s.>", "more"]}
        self.assertIn("error", self.thrown(lambda: a.api("STREAM.UPDATE.S", update), S))
        self.assertNotIn("error", a.api("STREAM.UPDATE.S", update))
        a.store("more", "next")
        self.assertEqual(a.bodies(), {1: b"kept", 2: b"next"})

    def test_read(self) -> None:
        """The lane reads only what neither the server nor the system has cached."""
        store = self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp"))  # /tmp may be in memory
        with Server("-sd", store, config=ON) as first:
            a = Caller(self, first)
            a.create("S", subjects=["s.>"])
            for _ in range(40):
                a.store("s.a", LARGE)
        a = self.begin(store)
        sequences, is_held = itertools.cycle(range(2, 40, 3)), threading.Event()

        def read() -> Any:
            for path in filter(pathlib.Path.is_file, pathlib.Path(store).rglob("*")):
                with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                    os.fsync(file)
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            return a.api("STREAM.MSG.GET.S", {"seq": next(sequences)})

        # A fast disk can finish the system's read-ahead in time, so a read may need no job.
        self.held(lambda: self.eventually(lambda: read()["message"] and is_held.is_set(), "a held read"), S, meanwhile=is_held.set)
        self.thrown(lambda: self.await_row(lambda row: row["failures"] or not read()["message"], "a failed read"), S)  # answered after a pause
        self.assertIn("message", read())
        self.assertEqual(len(a.bodies()), 40)

    def check_slow_file(self) -> None:
        """A get opens its file slowly, and the stream closes it at its next rest. No get needs either lane."""
        store = self.folder()
        with Server("-sd", store, config=ON) as first:
            a = Caller(self, first)
            a.create("S", subjects=["s.>"])
            a.store("s.a", "kept")
        a = self.begin(store)

        def get() -> None:
            request = pub("$JS.API.STREAM.MSG.GET.S", '{"seq":1}', f"{a.inbox}.get")
            with slow_open(next(pathlib.Path(store).rglob("1.seg")), lambda: a.c.send(request)):
                self.assert_serves()
            self.assertIn(b'"seq":1', a.c.read_op())

        self.held(self.await_idle, begin=lambda: (get(), self.await_row(lambda row: row["jobs"], "a job")))
        self.thrown(get)
        get()

    def test_open(self) -> None:
        self.check_slow_file()

    def test_close(self) -> None:
        self.check_slow_file()

    def check_compaction(self, storage: str) -> None:
        a = self.begin(storage=storage, max_msgs_per_subject=1)
        kept: dict[int, bytes] = {}

        def churn() -> None:
            """Leaves a small message among large removed ones, so that their segment needs a copy."""
            kept[a.store(f"s.{len(kept)}", "kept")] = b"kept"
            a.store("s.large", LARGE)

        def churn_until(field: str) -> None:
            self.await_row(lambda row: row[field] or churn(), field)

        def assert_kept() -> None:
            self.assertEqual({seq: body for seq, body in a.bodies().items() if body == b"kept"}, kept)

        self.thrown(lambda: churn_until("failures"), S)
        churn()
        assert_kept()
        a.api("STREAM.DELETE.S")  # a stream may pause for a minute after a failed compaction
        a.create("S", subjects=["s.>"], storage=storage, max_msgs_per_subject=1)
        kept.clear()
        self.held(self.await_idle, S, begin=lambda: churn_until("jobs"), meanwhile=churn)
        assert_kept()

    def test_compact(self) -> None:
        self.check_compaction("file")

    def test_compact_memory(self) -> None:
        self.check_compaction("memory")

    def test_store_watch(self) -> None:
        store = self.folder()
        Server("-sd", store, config=ON).stop()
        folders = [pathlib.Path(store, "troupe", "quarantine", name) for name in ("first-stream", "second-stream")]
        for folder in folders:
            folder.mkdir(parents=True)
        self.begin(store)

        def reported() -> str:
            return str([one["reason"] for one in problems(self.target, "stream_quarantined")])

        def clear(folder: pathlib.Path) -> None:
            before = reported()
            folder.rmdir()
            self.eventually(lambda: reported() != before, "a new report of the quarantine")

        self.held(lambda: clear(folders[0]))
        self.thrown(lambda: clear(folders[1]))
        self.assertEqual(reported(), "[]")

    def test_disk_probe(self) -> None:
        """/statusz answers without the probe."""
        self.begin()

        def ask_until(field: str) -> None:
            self.eventually(lambda: self.target.json("/statusz") and self.row()[field], field)

        self.thrown(lambda: ask_until("failures"))
        self.held(self.await_idle, begin=lambda: ask_until("jobs"), meanwhile=lambda: self.target.json("/statusz"))

    def test_transfer(self) -> None:
        a = self.begin()
        a.store("s.a", "kept")
        tool = Asker(self, self.target)
        stream, archive = self.held(lambda: snapshot(tool, "S"), S)
        self.assertIn("error", self.thrown(lambda: a.api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"}), S))
        snapshot(tool, "S")
        a.api("STREAM.DELETE.S")
        self.assertIn("error", self.thrown(lambda: restore(tool, stream, archive), S))
        self.assertNotIn("error", self.held(lambda: restore(tool, stream, archive), S))
        self.assertEqual(a.bodies(), {1: b"kept"})


class Operators(LaneCase):
    def setUp(self) -> None:
        self.boot(config(OPEN), "-sd", "{dir}/store", connect=lambda server: self.client(server, **APP))
        self.a = Caller(self, self.target, **APP)
        letters(self.a)

    def check_console(self, request: Any) -> list[Any]:
        """Sends the request three times, and returns the two good answers."""
        def send() -> Any:
            return ask(self.target, "/ui/request", basic("ops"), request)

        first, failed = self.held(send, "ops"), self.thrown(send, "ops")
        self.assertGreaterEqual(failed.status, 500)
        self.assertIn("The request failed", failed.text)
        return [json.loads(answer.text) for answer in (first, send())]

    def test_console(self) -> None:
        answers = self.check_console({"subject": "$JS.API.STREAM.INFO.S", "body": ""})
        self.assertEqual([one["state"]["messages"] for one in answers], [5, 5])

    def test_console_kick(self) -> None:
        def close(client: Any) -> Any:
            address = {"server_id": client.info["server_id"], "cid": client.info["client_id"]}
            return ask(self.target, "/ui/request", basic("sys"), {"close_client": address})

        first, second = (self.client(self.target, **APP) for _ in range(2))
        self.assertEqual(self.held(lambda: close(first), "sys").status, 200)
        first.expect_closed()
        self.assertIn("The request failed", self.thrown(lambda: close(second), "sys").text)
        second.fence()
        self.assertEqual(close(second).status, 200)
        second.expect_closed()

    def test_redrive(self) -> None:
        self.assertEqual([one["sent"] for one in self.check_console({"redrive": {"stream": "DEAD", "count": 1}})], [1, 1])
        self.assertEqual((len(self.a.bodies()), len(self.a.bodies("DEAD"))), (7, 3))

    def test_command(self) -> None:
        def redrive() -> Any:
            return run_binary("redrive", "DEAD", str(self.target.pid), "--account", "A")

        failed = self.thrown(redrive)
        self.assertEqual((failed.returncode, len(self.a.bodies("DEAD"))), (1, 5))
        self.assertTrue(failed.stdout + failed.stderr)
        self.assertEqual(self.held(redrive).returncode, 0)
        self.assertEqual((len(self.a.bodies()), len(self.a.bodies("DEAD"))), (10, 0))


class ClusterLaneCase(LaneCase, ReplicaCase):
    def begin(self) -> tuple[Node, Node]:
        """Returns the leader of S, and the target, which leads nothing."""
        for node in self.plan([ON] * 3):
            node.flags = [FLAG]
        self.cluster.start()
        leader = self.stream()
        self.at(leader).store("s.a", "kept")
        self.await_current()
        node = self.others(leader, self.named(leader.meta()["leader"]))[0]
        self.watch(node.server, self.client(node.server))
        return leader, node

    def await_replica(self, node: Node, messages: int) -> None:
        self.eventually(lambda: any((one["name"], one["state"]["messages"]) == ("S", messages)
                                    for account in node.server.json("/jsz?streams=1").get("account_details", [])
                                    for one in account.get("stream_detail", [])), f"{messages} messages on {node}")


class Cluster(ClusterLaneCase):
    def test_raft_log(self) -> None:
        leader, node = self.begin()
        a = self.at(leader)
        self.held(lambda: self.await_replica(node, 2), meanwhile=lambda: a.store("s.a", "held"))
        self.order()
        a.store("s.a", "thrown")
        self.assertEqual(node.server.wait_exit(), 1)
        self.assertRegex(node.server.log(), f"JetStream needs a restart.*{REASON}")
        node.kill()
        a.store("s.a", "next")
        self.cluster.start(node)
        self.assertEqual(list(self.lead(node).bodies().values()), [b"kept", b"held", b"thrown", b"next"])

    def test_raft_read(self) -> None:
        """The leader reads the entries that a follower has missed."""
        leader, node = self.begin()
        self.watch(leader.server, self.client(leader.server))

        def fall_behind() -> None:
            self.lead(leader)
            self.kill(node)
            for _ in range(20):
                self.at(leader).store("s.a", LARGE)

        fall_behind()
        self.held(lambda: self.await_replica(node, 21), S, begin=node.start)
        fall_behind()
        self.thrown(node.start, S)
        self.await_replica(node, 41)
        self.cluster.await_health()
        self.assertEqual(self.lead(leader).store("s.a"), 42)

    def test_catalog(self) -> None:
        self.interval = 10  # until a failed write is repeated
        leader, node = self.begin()
        path = pathlib.Path(node.store, "troupe", "catalog")

        def save(stream: str) -> None:
            self.at(leader).create(stream, num_replicas=3)
            self.eventually(lambda: path.exists() and stream.encode() in path.read_bytes(), f"{stream} in the catalog's file")

        self.held(lambda: save("HELD"), meanwhile=lambda: self.at(node).store("s.a"))
        self.thrown(lambda: save("THROWN"))
        self.cluster.await_health()
        self.assertEqual([self.lead(node, name).store(name) for name in ("HELD", "THROWN")], [1, 1])


class StuckLog(ClusterLaneCase):
    interval = 10  # until a job counts as stuck

    def test_raft_log(self) -> None:
        """The meta group writes there too, so `js-meta-only` does not skip this lane."""
        leader, node = self.begin()
        self.order("--hang")
        try:
            self.at(leader).store("s.a", "held")
            self.eventually(lambda: b"disk does not answer" in node.server.http("/healthz?js-meta-only=1")[2], "the stuck write in /healthz")
        finally:
            self.order("--release")
        self.await_replica(node, 2)
        self.cluster.await_health()


if __name__ == "__main__":
    unittest.main()
