"""Replicas write a flow of large messages only once: the log writes a draft, and the stream adopts it as a segment."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import signal
import unittest
from collections.abc import Callable, Iterable

from harness.client import pub
from harness.jetstream_cluster import Node
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import DEADLINE, is_troupe, patience, server_binary, wait_until
from harness.stored import store_tool

WINDOW, BURST = 50, 10
MAX_MESSAGES = 6000  # of a test
FULL_DRAFT = 16 << 20
SEGMENT_HEADER, FRAME_HEAD, CONTINUED = 128, 48, 1
KEYED = "jetstream { key: a-store-key }\n"
DAMAGE = r"(?i)damage|quarantine|repair|\[ERR\] (?!Error trying to connect)"
TRANSFER = "copies what it lacks"


def tag(number: int) -> bytes:
    return b"payload %07d;" % number


def body(number: int) -> bytes:
    """64 KiB."""
    return tag(number) * 4096


def files(node: Node, pattern: str) -> dict[pathlib.Path, os.stat_result]:
    found = {}
    for path in pathlib.Path(node.store, "troupe").glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            found[path] = path.stat()
    return found


def drafted_bytes(segment: pathlib.Path) -> int:
    """The end of its first job, or 0. The file's size also counts later jobs, and zeros ahead of them."""
    with contextlib.suppress(FileNotFoundError), segment.open("rb", buffering=0) as file:
        end = SEGMENT_HEADER
        while len(head := os.pread(file.fileno(), FRAME_HEAD, end)) == FRAME_HEAD and head.startswith(b"\xf7TRF"):
            end += FRAME_HEAD + int.from_bytes(head[8:12], "little")
            if not head[20] & CONTINUED:
                return end
    return 0


def adopted(node: Node) -> list[pathlib.Path]:
    """The segments that still have their name in the log."""
    return [path for path, stat in files(node, "streams/*/*.seg").items() if stat.st_nlink == 2]


def open_drafts(node: Node) -> set[pathlib.Path]:
    """Also those that were given up, or whose segment is gone."""
    return {path for path, stat in files(node, "log/*.draft").items() if stat.st_nlink == 1 and stat.st_size}


def holding(paths: Iterable[pathlib.Path], text: bytes) -> list[pathlib.Path]:
    found = []
    for path in paths:
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            if text in path.read_bytes():
                found.append(path)
    return found


class Flow:
    """A publisher with a window. `stored` has the numbers of the acknowledged messages by their sequences."""

    def __init__(self, caller: Caller) -> None:
        self.caller = caller
        self.sent = 0
        self.in_flight = 0
        self.stored: dict[int, int] = {}

    def _take_ack(self) -> None:
        op = self.caller.c.read_op()
        ack = json.loads(self.caller.parts(op)[1] or "{}")
        assert "error" not in ack and "seq" in ack, op
        self.stored[ack["seq"]] = int(op.split()[1].rsplit(b".", 1)[1])
        self.in_flight -= 1

    def send(self, count: int) -> None:
        """Sends bursts. Single messages from a slow client would make small writes, which get no draft."""
        for numbers in itertools.batched(range(self.sent + 1, self.sent + count + 1), BURST, strict=False):
            while self.in_flight + len(numbers) > WINDOW:
                self._take_ack()
            self.sent = numbers[-1]
            self.in_flight += len(numbers)
            self.caller.c.send(b"".join(pub("s.a", body(number), f"{self.caller.inbox}.flow.{number}") for number in numbers))

    def until(self, condition: Callable[[], object], what: str) -> None:
        """Leaves messages in flight."""
        while not condition():
            assert self.sent < MAX_MESSAGES, f"{self.sent} messages have not led to {what}"
            self.send(BURST)

    def settle(self) -> None:
        while self.in_flight:
            self._take_ack()


@unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
class Drafts(ReplicaCase):
    def begin(self, config: str = ON) -> tuple[Node, Flow]:
        """The leader of S, and a publisher at its node."""
        self.enterContext(patience(4 * DEADLINE))  # each node writes hundreds of MB
        self.nodes = self.form(config)
        for node in self.nodes:
            wait_until(lambda n=node: n.server.json("/statusz")["jetstream"]["releases"]["level"] >= 3, "level 3")
        leader = self.stream()
        self.await_current()
        return leader, Flow(Caller(self, leader.server))

    def adopt_everywhere(self, flow: Flow) -> None:
        left = set(self.nodes)

        def have_all() -> bool:
            left.difference_update([node for node in left if adopted(node)])
            return not left

        flow.until(have_all, "an adopted segment on each node")

    def crash(self) -> None:
        self.assertNotRegex(self.cluster.log(), DAMAGE)
        for node in self.nodes:
            node.server.signal(signal.SIGKILL)
        self.cluster.kill()
        self.cluster.start()

    def read(self, node: Node, stored: dict[int, int]) -> set[int]:
        """Has a new consumer read this node's replica, which must have these messages. Returns all its sequences."""
        name = f"C{node.name}{len(stored)}"
        left = self.lead(node).consumer(name, ack_policy="none", ack_wait=0)["num_pending"]
        reader, found = self.reader(node), set()
        while batch := min(left, WINDOW):
            left -= batch
            for one in reader.pull(f"S.{name}", batch=batch).take(batch):
                number = stored.get(one.seq) or int(one.body[8:15])
                self.assertTrue(one.body == body(number), f"{node} has {one.body[:40]!r} as message {one.seq}")
                found.add(one.seq)
        self.assertEqual(sorted(stored.keys() - found), [], f"lost on {node}")
        return found

    def verify(self, stored: dict[int, int]) -> set[int]:
        """Reads all replicas, stops the nodes and checks their stores."""
        first, *rest = (self.read(node, stored) for node in self.nodes)
        self.assertEqual(rest, [first, first])
        self.assertNotRegex(self.cluster.log(), DAMAGE)
        self.cluster.stop()
        for node in self.nodes:
            config = pathlib.Path(self.folder(), "node.conf")
            config.write_text(node.config)
            done = store_tool("check", node.store, "-c", str(config))
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return first

    def test_segments_are_adopted_and_survive_a_crash_of_all_nodes(self) -> None:
        leader, flow = self.begin()
        # A leader that held its publisher within a draft would end each one early, after a pause.
        flow.until(lambda: any(drafted_bytes(path) >= FULL_DRAFT for path in adopted(leader)), "a full draft on the leader")
        self.adopt_everywhere(flow)
        flow.settle()
        self.assertEqual(len(self.read(leader, flow.stored)), flow.sent)
        flow.send(2 * WINDOW)
        flow.until(lambda: open_drafts(leader), "an open draft")
        self.crash()
        self.verify(flow.stored)

    def test_encrypted_drafts_show_no_payload(self) -> None:
        leader, flow = self.begin(KEYED)
        self.adopt_everywhere(flow)
        flow.until(lambda: open_drafts(leader), "an open draft")
        self.crash()
        for node in self.nodes:
            self.assertEqual(holding(files(node, "**/*"), b"payload 0"), [])
        self.verify(flow.stored)

    def test_an_erasure_replaces_an_adopted_segment(self) -> None:
        leader, flow = self.begin()
        self.adopt_everywhere(flow)
        flow.settle()
        segment = adopted(leader)[0]
        number = int(re.compile(rb"payload (\d{7});").search(segment.read_bytes(), drafted_bytes(segment) // 2)[1])
        seq = next(seq for seq in flow.stored if flow.stored[seq] == number)
        self.assertTrue(self.at(leader).api("STREAM.MSG.DELETE.S", {"seq": seq})["success"])
        del flow.stored[seq]
        for node in self.nodes:
            # Only a segment that has taken the message can show that it is gone.
            wait_until(lambda n=node: holding(files(n, "streams/*/*"), tag(number + 1))
                       and not holding(files(n, "streams/*/*"), tag(number)), f"the erasure on {node}")
        self.assertNotIn(segment, adopted(leader))
        flow.send(2 * WINDOW)
        flow.settle()
        self.crash()
        self.assertEqual(self.verify(flow.stored), flow.stored.keys())
        for node in self.nodes:
            self.assertEqual(holding(files(node, "streams/*/*"), tag(number)), [])

    def test_a_follower_catches_up_from_thin_entries(self) -> None:
        """The others go on drafting until they miss it. After the crash, only their drafts have those messages."""
        leader, flow = self.begin()
        late, other = self.others(leader)

        def is_thin(node: Node, number: int) -> bool:
            return bool(holding(files(node, "log/*.draft"), tag(number))) and not holding(files(node, "log/*.log"), tag(number))

        while True:
            old = {node: open_drafts(node) for node in (leader, other)}
            flow.until(lambda old=old: all(open_drafts(node) - paths for node, paths in old.items()), "new drafts")
            late.server.signal(signal.SIGSTOP)
            flow.send(WINDOW)
            flow.settle()
            missed = flow.sent - WINDOW // 2
            if is_thin(leader, missed) and is_thin(other, missed):
                break
            late.server.signal(signal.SIGCONT)
            self.await_current()
        self.assertEqual(holding(files(late, "**/*"), tag(missed)), [])
        self.crash()
        self.read(late, flow.stored)
        self.assertNotIn(TRANSFER, self.cluster.log())
        self.assertNotRegex(self.cluster.log(), DAMAGE)
