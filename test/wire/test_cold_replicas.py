"""A stream with three replicas and cold messages. No replica needs an object to catch up."""

import contextlib
import os
import pathlib
import shutil
from collections.abc import Iterator

from harness.bulk import BulkClient
from harness.cold_case import SECOND, TIERED, body_of
from harness.jetstream_cluster import Node
from harness.member_case import MemberCase
from harness.server import wait_until


def stream_files(node: Node, pattern: str) -> list[pathlib.Path]:
    return sorted(pathlib.Path(node.store).glob(f"**/streams/*/{pattern}"))


class ColdReplicas(MemberCase):
    login = {}

    def begin_cold(self, replicas: int = 3) -> Node:
        """Returns the leader of a stream with 5,000 messages, of which two objects have the most."""
        self.cold = pathlib.Path(self.folder()) / "cold"
        self.nodes = self.form(f'jetstream {{ cold_storage {{ url: "file://{self.cold}", memory: 16MB }} }}\n')
        leader = self.stream(replicas=replicas, duplicate_window=SECOND // 10, metadata=TIERED)
        self.a = self.at(leader)
        self.kept: list[int] = []
        self.add(leader, 5000)
        self.await_rows(2, *(self.nodes if replicas == 3 else [leader]))
        return leader

    def add(self, via: Node, count: int) -> None:
        first = self.kept[-1] + 1 if self.kept else 1
        self.kept += range(first, first + count)
        with contextlib.closing(BulkClient(via.server)) as c:
            self.assertEqual(c.store((f"s.{n % 5}", body_of(n)) for n in range(first, first + count)), self.kept[-1])

    def delete(self, via: Node, seq: int) -> None:
        self.assertTrue(self.at(via).api("STREAM.MSG.DELETE.S", {"seq": seq, "no_erase": True})["success"])
        self.kept.remove(seq)

    def await_rows(self, count: int, *nodes: Node) -> None:
        wait_until(lambda: all(len(stream_files(node, "*.list")) >= count for node in nodes), f"{count} rows on {nodes}")

    @contextlib.contextmanager
    def without_objects(self) -> Iterator[None]:
        moved = [(path, path.rename(self.cold.parent / path.name)) for path in list(self.cold.glob("*/[0-9]*.seg"))]
        self.assertTrue(moved)
        yield
        for path, hidden in moved:
            hidden.rename(path)

    def replay(self, leader: Node) -> None:
        with contextlib.closing(BulkClient(leader.server)) as c:
            made = c.call("CONSUMER.CREATE.S", stream_name="S", config={"ack_policy": "none"})
            self.assertEqual(made["num_pending"], len(self.kept))
            for at in range(0, len(self.kept), 500):
                wanted = self.kept[at:at + 500]
                got = c.fetch("S", made["name"], len(wanted))
                self.assertEqual([one.seq for one in got], wanted)
                self.assertTrue(all(one.body == body_of(one.seq) for one in got))
        self.assertNotIn("differs from its group", self.cluster.log())

    def test_a_new_leader_goes_on_and_a_replaced_disk_gets_only_local_messages(self) -> None:
        first = self.begin_cold(replicas=1)  # so no log has the first messages
        self.update(num_replicas=3)
        self.settled(3)
        self.lead(first)
        self.delete(first, 100)
        self.kill(first)
        second = self.leader()
        self.add(second, 4000)
        self.await_rows(4, second)
        self.delete(second, 6000)
        shutil.rmtree(first.store)
        with self.without_objects():
            self.cluster.start(first)
            self.lead(first)
        self.assertEqual([path.name for path in stream_files(first, "*.list")],
                         [path.name for path in stream_files(second, "*.list")])
        self.assertFalse(any(body_of(5) in path.read_bytes() for path in stream_files(first, "*.seg")))
        self.replay(first)
        self.add(first, 2500)
        self.await_rows(5, *self.nodes)
        self.lead(second)
        self.replay(second)

    def test_a_peer_replaces_a_damaged_list_of_objects(self) -> None:
        leader = self.begin_cold()
        self.delete(leader, 100)
        damaged = self.others(leader)[0]
        damaged.stop()
        log = stream_files(damaged, "cold.log")[0]
        log.write_bytes(log.read_bytes()[:40])
        with self.without_objects():
            damaged.start()
            damaged.server.wait_log("this replica is repaired, with 0 messages")
        self.lead(damaged)
        self.replay(damaged)

    def test_the_stream_returns_if_all_replicas_have_a_short_segment(self) -> None:
        leader = self.begin_cold()
        self.add(leader, 200)
        self.await_current()
        for node in self.nodes:
            node.stop()
        for node in self.nodes:
            last = max(stream_files(node, "*.seg"), key=lambda path: int(path.stem))
            os.truncate(last, len(last.read_bytes().rstrip(b"\0")) - 100_000)
        self.cluster.start()
        self.assertEqual(self.at(self.leader()).api("STREAM.MSG.GET.S", {"seq": 1})["message"]["seq"], 1)

    def test_scaling_up_and_down_keeps_the_cold_messages(self) -> None:
        alone = self.begin_cold(replicas=1)
        self.delete(alone, 100)
        with self.without_objects():
            self.update(num_replicas=3)
            self.settled(3)
        other = self.others(alone)[0]
        self.lead(other)
        self.add(other, 2500)
        self.await_rows(3, *self.nodes)
        self.delete(other, 5000)
        with self.without_objects():
            self.update(num_replicas=1)
            self.settled(1)
        self.replay(self.leader())
