"""A stream whose old segments are paged: its index is on the disk, and clients see no difference."""

import concurrent.futures
import json
import pathlib
import subprocess
import unittest
from collections.abc import Callable
from typing import Any

from harness.bulk import BulkClient, checked
from harness.client import pub
from harness.jetstream import Asker, StreamCase
from harness.jetstream_cluster import Node
from harness.replica_case import ReplicaCase
from harness.server import Server, is_troupe, server_binary, wait_until
from harness.stored import add_consumer, fetch_one, streams_of

only_troupe = unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
INDEX = f"{10**15 + 1}.idx"


class PagedCase(StreamCase):
    config = ""

    def setUp(self) -> None:
        self.store = self.folder()

    def serve_with(self, block: str = "") -> Server:
        return self.start(f"jetstream {{ index_cache: 1K, {block} }}", self.store)

    def indexes(self) -> list[pathlib.Path]:
        return list(pathlib.Path(self.store).rglob(INDEX))


@only_troupe
class Paged(PagedCase):
    def fill(self, a: Asker) -> None:
        """Messages 1 to 4,000 on e.0 to e.3, then enough to fill the first segment, then one on e.1."""
        a.create("S", subjects=["e.*"])
        a.c.send(b"".join(pub(f"e.{i % 4}", str(i)) for i in range(1, 4001)))
        for _ in range(34):
            a.publish("e.large", "x" * 1_000_000)
        self.assertEqual(a.publish("e.1", "new")["seq"], 4035)
        wait_until(self.indexes, "the index file", 60)

    def get(self, a: Asker, **request: Any) -> int:
        return int(a.api("STREAM.MSG.GET.S", request)["message"]["seq"])

    def test_old_messages_are_found_counted_and_removed(self) -> None:
        with self.serve_with() as server:
            a = Asker(self, server)
            self.fill(a)
            add_consumer(a, "S", "C", filter_subject="e.1", deliver_policy="by_start_sequence", opt_start_seq=2000)
            self.assertEqual(fetch_one(a, "S", "C").split(".")[-4::3], ["2001", "500"])
            self.assertTrue(a.api("STREAM.MSG.DELETE.S", {"seq": 3998})["success"])
            self.assertEqual(self.get(a, last_by_subj="e.2"), 3994)
            self.assertEqual(a.api("STREAM.PURGE.S", {"filter": "e.3", "keep": 1})["purged"], 999)
            self.assertEqual(a.api("STREAM.PURGE.S", {"seq": 2102})["purged"], 1576)
            self.assertEqual(a.api("CONSUMER.INFO.S.C")["num_pending"], 475)
        a = Asker(self, self.serve_with())
        self.assertEqual(a.api("STREAM.INFO.S", {"subjects_filter": ">"})["state"]["subjects"],
                         {"e.0": 475, "e.1": 475, "e.2": 474, "e.3": 1, "e.large": 34})
        self.assertEqual([self.get(a, seq=1, next_by_subj="e.3"), self.get(a, last_by_subj="e.2")], [3999, 3994])
        self.assertNotIn("error", a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["e.*"], "max_msgs_per_subject": 2}))
        wait_until(lambda: a.api("STREAM.INFO.S")["state"]["messages"] == 9, "the limit per subject")

    def test_an_update_to_interest_keeps_only_what_consumers_need(self) -> None:
        with self.serve_with() as server:
            a = Asker(self, server)
            self.fill(a)
            add_consumer(a, "S", "C", filter_subject="e.1")
        a = Asker(self, self.serve_with())
        self.assertNotIn("error", a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["e.*"], "retention": "interest"}))
        self.assertEqual(a.publish("e.1")["seq"], 4036)
        wait_until(lambda: a.api("STREAM.INFO.S")["state"]["messages"] == 1002, "the sweep")
        self.assertEqual(fetch_one(a, "S", "C").split(".")[-4::3], ["1", "1001"])

    def test_a_damaged_index_is_logged_and_hides_no_message(self) -> None:
        with self.serve_with() as server:
            self.fill(Asker(self, server))
        with self.indexes()[0].open("r+b") as index:
            index.seek(2500)
            index.write(b"damage")
        server = self.serve_with()
        a = Asker(self, server)
        self.assertEqual([self.get(a, seq=seq) for seq in range(1, 4000, 500)], list(range(1, 4000, 500)))
        wait_until(lambda: f'{INDEX}" is damaged or missing' in server.log(), "the warning")


@only_troupe
class Replicated(ReplicaCase):
    """The old messages are 1 to 4,000, on s.0 to s.3; the first segment is full."""

    def fill(self, **config: Any) -> Node:
        self.form("jetstream { index_cache: 1K }")
        leader = self.stream(**config)
        bulk = self.bulk(leader)
        bulk.store((f"s.{i % 4}", b"%d" % i) for i in range(1, 4001))
        self.assertEqual(bulk.store(("s.large", b"x" * 1_000_000) for _ in range(35)), 4035)
        for node in self.cluster.nodes:
            wait_until(lambda n=node: list(pathlib.Path(n.store).rglob(INDEX)), "the index file", 60)
        return leader

    def bulk(self, node: Node) -> BulkClient:
        client = BulkClient(node.server)
        self.addCleanup(client.close)
        return client

    def publish_during(self, via: Node, event: Callable[[], None]) -> int:
        """Publishes on s.new without a pause. Each message has to be stored once and in order. Returns the last sequence."""
        client = self.bulk(via)
        sequences: list[int] = []
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(event)
            while not running.done() or not sequences:
                sequences += [checked(json.loads(ack), "a publish")["seq"] for ack in client.ask_all([("s.new", "x")] * 20)]
            running.result()
        self.assertEqual(sequences, list(range(sequences[0], sequences[0] + len(sequences))))
        return sequences[-1]

    def states(self) -> list[Any]:
        return [self.lead(node).api("STREAM.INFO.S", {"subjects_filter": ">"})["state"] for node in self.others()]

    def test_a_limit_and_removals_of_old_messages_outlast_a_leader(self) -> None:
        leader = self.fill(max_msgs=4035)
        via = self.others(leader)[0]
        a = self.at(via)
        self.assertEqual(self.bulk(via).store([("s.new", b"")] * 1100), 5135)
        self.assertTrue(a.api("STREAM.MSG.DELETE.S", {"seq": 3998})["success"])
        self.assertEqual(a.api("STREAM.PURGE.S", {"filter": "s.3", "keep": 1})["purged"], 724)

        def fail_over() -> None:
            self.kill(leader)
            wait_until(lambda: self.leader(via=via) is not leader, "the next leader")

        self.publish_during(via, fail_over)
        last = self.bulk(via).store([("s.new", b"")] * 1000)
        self.cluster.start(leader)
        first, *rest = self.states()
        self.assertEqual((first["messages"], first["last_seq"]), (4035, last))
        self.assertEqual(rest, [first, first])
        self.assertEqual(a.api("STREAM.MSG.GET.S", {"seq": 3998})["error"]["err_code"], 10037)

    def test_an_update_that_ends_paging_fails_no_publish(self) -> None:
        self.fill()
        self.cluster.stop()
        self.cluster.start()  # each replica has paged now
        self.await_current()
        leader = self.leader()
        via = self.others(leader)[0]

        def update() -> None:
            self.at(via).insist("$JS.API.STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "num_replicas": 3, "max_msgs_per_subject": 2})
            wait_until(lambda: self.cluster.log().count("reads its whole index") == 3, "the reopening of each replica")

        self.publish_during(via, update)
        self.assertIn("since it has to reopen its files for an update", leader.server.log())
        expected = dict.fromkeys(["s.0", "s.1", "s.2", "s.3", "s.large", "s.new"], 2)
        wait_until(lambda: self.at(via).insist("$JS.API.STREAM.INFO.S")["state"]["messages"] == 12, "the limit per subject")
        self.assertEqual([state["subjects"] for state in self.states()], [expected] * 3)


@only_troupe
class Stored(PagedCase):
    """index-files.tar.gz is never written again: a failure here is a broken promise."""

    def check(self, folder: str, block: str = "") -> None:
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / "golden/stores/index-files.tar.gz", "-C", self.store], check=True)
        self.store += "/" + folder
        expected = json.loads(pathlib.Path(self.store, "expected.json").read_text())
        stored = {path: (path.stat().st_mtime_ns, path.read_bytes()) for path in pathlib.Path(self.store).rglob("*.idx")}
        self.assertEqual(len(stored), 2)
        with self.serve_with(block) as server:
            self.assertEqual(streams_of(Asker(self, server)), expected)
            self.assertNotRegex(server.log(), r"\[ERR\]|damaged")
        self.assertEqual({path: (path.stat().st_mtime_ns, path.read_bytes()) for path in stored}, stored)
        self.assertEqual(len(self.indexes()), 1 if folder == "summaries" else 2)  # a resident stream keeps its summary

    def test_the_summaries_of_0_2_0(self) -> None:
        self.check("summaries")

    def test_index_files(self) -> None:
        self.check("plain")

    def test_encrypted_index_files(self) -> None:
        self.check("encrypted", "key: first-store-key")
