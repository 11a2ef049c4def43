"""A stream whose old segments are paged: its index is on the disk, and clients see no difference."""

import json
import pathlib
import subprocess
import unittest
from typing import Any

from harness.client import pub
from harness.jetstream import Asker, StreamCase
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
