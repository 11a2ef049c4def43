"""The log and the files of a cluster node: damage shows, erasures arrive, and the highest sequences replicate."""

import contextlib
import pathlib
import re
import unittest

from harness import wait_until
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.replica_case import ReplicaCase
from harness.status_case import problems

# Size, group, fields and kind of the record that has the log's parts retired 30 s later.
RETIREMENT = re.compile(rb"\0{4}.{8}\0{24}\x06\0\0\0", re.DOTALL)
# Kind, detail and flags of a checkpoint, and the start of its three voters.
CHECKPOINT = re.compile(rb"\x04[\0-\x0f]\0\0\x03")


def files(node: Node, pattern: str) -> list[pathlib.Path]:
    return sorted(pathlib.Path(node.store, "troupe").glob(pattern))


def content(node: Node, pattern: str) -> bytes:
    return b"".join(path.read_bytes() for path in files(node, pattern))


@troupe_only
class NodeLog(ReplicaCase):
    def setUp(self) -> None:
        self.form("jetstream { max_file: 32MB }\n")  # the log keeps eight parts of 1 MiB
        self.leading = self.stream()
        self.a, self.late = self.at(self.leading), self.others(self.leading)[0]
        for body in ("one", "the secret", "three"):
            self.a.store("s.a", body)
        wait_until(lambda: b"three" in content(self.late, "streams/*/*.seg"), "the follower's segment")

    def test_damage_is_a_problem_until_its_files_are_deleted(self) -> None:
        self.late.stop()
        part = files(self.late, "log/*.log")[0]
        part.write_bytes(part.read_bytes().replace(b"the secret", b"THE SECRET"))
        self.cluster.start(self.late)
        self.assertRegex(self.late.server.log(), rf"\[WRN\] JetStream: {part}: a frame is damaged")
        self.assertEqual(self.lead(self.late).bodies()[2], b"the secret")
        (kept,) = files(self.late, "quarantine/*")
        self.assertIn(str(kept), wait_until(lambda: problems(self.late.server, "log_damaged"), "the problem")[0]["reason"])
        kept.unlink()
        wait_until(lambda: not problems(self.late.server, "log_damaged"), "the end of the problem")

    def test_files_beyond_a_lost_log_are_not_trusted(self) -> None:
        """A crash has kept the last change of `consumers.log`, and not that of the segment."""
        (segment,) = files(self.late, "streams/*/*.seg")
        self.late.stop()
        before = segment.read_bytes()
        self.cluster.start(self.late)
        self.a.store("s.a", "four")
        self.a.consumer("LAST")
        wait_until(lambda: b"LAST" in content(self.late, "streams/*/consumers.log"), "the follower's consumer")
        self.cluster.stop()
        segment.write_bytes(before)
        for part in files(self.late, "log/*.log"):
            part.write_bytes(b"")
        self.late.start()
        wait_until(lambda: self.late.server.json("/jsz")["messages"] == 3, "the opened replica")
        self.late.stop()
        self.cluster.start()
        self.assertEqual(list(self.lead(self.late).bodies()), [1, 2, 3, 4])

    def test_the_winner_of_three_lost_logs_may_restart_during_its_transfers(self) -> None:
        last = max(self.a.store("s.a", bytes(500_000)) for _ in range(30))
        self.await_current()
        self.cluster.stop()
        for node in self.cluster.nodes:
            for part in files(node, "log/*.log"):
                part.write_bytes(b"")
            node.start()

        def not_receiving() -> list[Node]:
            return [node for node in self.cluster.nodes if "S': this replica is behind" not in node.server.log()]

        wait_until(lambda: len(not_receiving()) == 1, "two transfers")
        (winner,) = not_receiving()
        winner.kill()
        self.cluster.start(winner)
        self.assertEqual(self.lead(winner).api("STREAM.INFO.S")["state"]["messages"], last)

    def test_a_transfer_carries_an_erasure(self) -> None:
        self.late.stop()
        self.assertTrue(self.a.api("STREAM.MSG.DELETE.S", {"seq": 2})["success"])
        for node in self.others():  # until their checkpoint the log copies the entries of S to its newer parts
            wait_until(lambda n=node: RETIREMENT.search(content(n, "log/*.log")), "the checkpoint of the erasure")
        self.stream("FILL", max_msgs=1)
        for node in self.others():
            while any(path.name == "1.log" for path in files(node, "log/*.log")):
                self.a.store("fill.a", bytes(500_000))
        self.assertNotRegex(content(self.late, "log/*.log"), RETIREMENT)
        self.cluster.start(self.late)
        wait_until(lambda: "S': this replica has copied" in self.late.server.log(), "the transfer")
        self.assertNotIn(b"secret", content(self.late, "streams/*/*.seg"))
        wait_until(lambda: RETIREMENT.search(content(self.late, "log/*.log")), "the order to retire the log")

    def test_small_writes_get_no_checkpoint_and_return_from_the_log(self) -> None:
        names = [f"Q{n}" for n in range(10)]
        for name in names:
            self.stream(name)
            self.await_current(name)
        before = len(CHECKPOINT.findall(content(self.late, "log/*.log")))
        self.assertGreaterEqual(before, len(names))
        empty = {path: path.read_bytes() for node in self.cluster.nodes for path in files(node, "streams/*/*.seg")
                 if b"three" not in path.read_bytes()}
        for name in names:
            self.a.store(f"{name.lower()}.a", name)
        self.assertTrue(self.a.api("STREAM.MSG.DELETE.S", {"seq": 2})["success"])
        wait_until(lambda: RETIREMENT.search(content(self.late, "log/*.log")), "the checkpoint of the erasure, a second later")
        self.assertLess(len(CHECKPOINT.findall(content(self.late, "log/*.log"))), before + len(names) / 2)
        self.cluster.kill()
        for path, synced in empty.items():  # as a power cut would
            path.write_bytes(synced)
        self.cluster.start()
        for name in names:
            self.assertEqual(self.at(self.late).bodies(name), {1: name.encode()})
        self.assertNotIn("damaged", self.cluster.log())

    def test_a_write_that_a_closed_file_has_lost_returns_from_the_log(self) -> None:
        (segment,) = files(self.late, "streams/*/*.seg")

        def is_closed() -> bool:
            return all(one.resolve() != segment.resolve() for one in pathlib.Path(f"/proc/{self.late.server.pid}/fd").iterdir())

        def overwrite(at: int, text: bytes) -> None:
            with segment.open("r+b") as out:
                out.seek(at)
                out.write(text)

        def is_found(text: bytes, spare: int) -> bool:
            wait_until(lambda: text in segment.read_bytes() and is_closed(), "the write, and a rest")
            at = segment.read_bytes().index(text)
            overwrite(at, bytes(len(text)))  # as a failed write-back would
            self.assertTrue(self.a.api("STREAM.MSG.DELETE.S", {"seq": spare})["success"])  # it brings the sync
            with contextlib.suppress(AssertionError):
                return wait_until(lambda: "has lost writes that were not synced" in self.late.server.log(), "the finding")
            overwrite(at, text)
            return False

        spare = 2
        for attempt in range(3):  # a voter that is late makes the replica sync first
            wait_until(is_closed, "a rest")
            text = b"not synced %d" % attempt
            last = self.a.store("s.a", text)
            if is_found(text, spare):
                break
            spare = last
        else:
            self.fail("the lost write is not noticed")
        wait_until(lambda: text in content(self.late, "streams/*/*.seg"), "the message")
        self.assertEqual(self.lead(self.late).bodies(), {1: b"one", 3: b"three", last: text})

    def test_sequences_go_on_beyond_63_bits(self) -> None:
        self.assertTrue(self.a.api("STREAM.PURGE.S", {"seq": 2**63 - 1})["success"])
        stored = {self.a.store("s.a", body): body for body in (b"a", b"b", b"c")}
        self.assertEqual(max(stored), 2**63 + 1)
        self.cluster.stop()
        self.cluster.start()
        for node in self.cluster.nodes:
            self.assertEqual(self.lead(node).bodies(), stored)


if __name__ == "__main__":
    unittest.main()
