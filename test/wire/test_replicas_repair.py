"""Replicas with damaged files: none serves its hole, and each is repaired from its peers."""

import glob
import json
import os
from pathlib import Path

from harness.client import pub
from harness.consumers import seqs
from harness.jetstream import header
from harness.jetstream_cluster import Node
from harness.replica_case import ON, ReplicaCase
from harness.server import DEADLINE, patience, wait_until

REPAIRED = "this replica is repaired"


def files(node: Node, pattern: str) -> list[Path]:
    return [Path(path) for path in sorted(glob.glob(f"{node.store}/**/troupe/{pattern}", recursive=True))]


def body(seq: int) -> bytes:
    return b"<message %d>" % seq


def flip(node: Node, text: bytes, pattern: str = "streams/*/*.seg", offset: int = 1) -> None:
    path = next(path for path in files(node, pattern) if text in path.read_bytes())
    with open(path, "r+b") as file:
        content = file.read()
        at = content.rindex(text) + offset
        file.seek(at)
        file.write(bytes([content[at] ^ 4]))


def problems(node: Node) -> str:
    return json.dumps(node.server.json("/statusz")["problems"])


class RepairCase(ReplicaCase):
    def fill(self, config: str = ON, **stream: object) -> Node:
        """Twenty messages but for the seventh, and a consumer that has acked five."""
        self.nodes = self.form(config)
        leader = self.stream(**stream)
        a = self.at(leader)
        for seq in range(1, 21):
            a.publish(f"s.{seq}", body(seq), header(Nats_Msg_Id=f"id{seq}"))
            if seq == 10:
                self.assertTrue(a.api("STREAM.MSG.DELETE.S", {"seq": 7, "no_erase": True})["success"])
        a.consumer()
        for one in self.reader(leader).pull(batch=5).take(5):
            a.ask(one.reply, "+ACK")
        self.expected = [self.content(node) for node in self.others(leader) + [leader]][0]
        return leader

    def check(self, *repaired: Node) -> None:
        for node in repaired:
            node.server.wait_log(REPAIRED)
        self.cluster.await_health()
        for node in self.nodes:
            self.assertEqual(self.content(node), self.expected, node)
            self.assertEqual(files(node, "streams/*/hole"), [])


class AtTheStart(RepairCase):
    def test_a_flipped_bit(self) -> None:
        damaged = self.fill()
        damaged.stop()
        flip(damaged, body(1))
        self.cluster.start(damaged)
        self.check(damaged)
        damaged.server.wait_log(f"{REPAIRED}, with 1 message")
        self.assertIn("replica_repaired", problems(damaged))
        self.assertEqual(len(files(damaged, "quarantine/replica-*-1.seg")), 1)
        self.assertTrue(self.lead(damaged).publish("s.1", "again", header(Nats_Msg_Id="id1"))["duplicate"])

    def test_cut_and_missing_files_with_a_key(self) -> None:
        self.fill('jetstream { key: "0123456789abcdef" }\n')
        harms = (("1.seg", lambda path: os.truncate(path, 700)), ("1.seg", os.remove), ("consumers.log", lambda path: os.truncate(path, 70)))
        for node, (name, harm) in zip(self.nodes, harms, strict=True):
            node.stop()
            harm(files(node, f"streams/*/{name}")[0])
            self.cluster.start(node)
        self.check(*self.nodes)
        self.assertNotIn("[ERR] Stream", self.cluster.log())

    def test_a_removal_that_was_cut_off_holds_without_a_new_copy(self) -> None:
        damaged = self.fill()
        damaged.stop()
        segment = files(damaged, "streams/*/1.seg")[0]
        os.truncate(segment, segment.read_bytes().index(body(9)))
        self.cluster.start(damaged)
        self.check(damaged)
        self.assertNotIn("differs from its group", self.cluster.log())

    def test_different_holes_heal_each_other(self) -> None:
        self.fill()
        self.cluster.stop()
        for node, damaged in zip(self.nodes, ((3, 4), (4, 12), (3, 12)), strict=True):
            for seq in damaged:
                flip(node, body(seq))
        os.truncate(files(self.nodes[0], "streams/*/1.seg")[0], files(self.nodes[0], "streams/*/1.seg")[0].read_bytes().index(body(15)))
        self.cluster.start()
        self.check(*self.nodes)

    def test_the_last_copy_stands_behind_two_damaged_messages(self) -> None:
        self.fill()
        self.cluster.stop()
        for node, damaged in zip(self.nodes, ((3, 4), (5,), (5,)), strict=True):
            for seq in damaged:
                flip(node, body(seq))
        self.cluster.start()
        self.check(*self.nodes)

    def test_only_a_message_that_all_lack_is_lost(self) -> None:
        self.fill()
        self.cluster.stop()
        for node in self.nodes:
            flip(node, body(12))
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.server.wait_log(REPAIRED)
        self.assertEqual(self.at(self.nodes[0]).store("s.21", body(21)), 21)
        for node in self.nodes:
            self.assertEqual(self.lead(node).bodies(), {seq: body(seq) for seq in range(1, 22) if seq not in (7, 12)})
        self.assertIn("has lost 1 message to damage on the disk: 12", self.cluster.log())

    def test_a_damaged_replica_that_lags_has_the_message_after_its_repair(self) -> None:
        lagging = self.others(self.fill())[0]
        lagging.stop()
        ahead = self.others()
        for seq in 21, 22:
            self.at(ahead[0]).store("s.a", body(seq))
        self.expected = [self.content(node) for node in ahead][0]
        self.cluster.stop()
        flip(lagging, body(3))
        for node in ahead:
            flip(node, body(21))
            node.start()
        wait_until(lambda: self.group().get("leader"), "an election")
        self.cluster.start(lagging)
        self.check(*self.nodes)

    def test_a_hole_is_not_served_while_the_whole_replica_is_away(self) -> None:
        self.fill()
        self.cluster.stop()
        first, second, whole = self.nodes
        for node in first, second:
            flip(node, body(12))
            node.start()
        wait_until(lambda: self.group(via=first).get("leader"), "an election")
        self.assertTrue(self.at(first).has_no_responders("s.x"))
        self.assertIn("repair", first.trouble())
        self.cluster.start(whole)
        self.check(first, second)

    def test_the_stream_goes_on_if_all_consumer_logs_are_damaged(self) -> None:
        self.fill()
        self.cluster.stop()
        for node in self.nodes:
            flip(node, b"durable_name", "streams/*/consumers.log")
            node.start()
        for node in self.nodes:
            node.server.wait_log(REPAIRED)
        self.assertEqual(self.cluster.log().count("no replica is whole"), 1)
        self.assertEqual(self.at(self.nodes[0]).store("s.21", body(21)), 21)
        for node in self.nodes:
            self.assertEqual(self.lead(node).bodies(), {**self.expected[1], 21: body(21)})

    def test_missing_segments_of_a_large_stream(self) -> None:
        self.enterContext(patience(4 * DEADLINE))  # so many MB are slow under the thread sanitizer
        self.nodes = self.form()
        damaged = self.stream()
        for seq in range(1, 111):
            self.at(damaged).publish("s.a", body(seq).ljust(1_000_000))
        damaged.stop()
        _, *middle, last = sorted(files(damaged, "streams/*/*.seg"), key=lambda path: int(path.stem))  # drafts make smaller ones
        begin, end = (int.from_bytes(path.read_bytes()[40:48], "little") for path in (middle[0], last))
        self.assertGreaterEqual(end - begin, 110 - 2 * 33)
        for path in middle:
            path.unlink()
        self.cluster.start(damaged)
        damaged.server.wait_log(f"{REPAIRED}, with {end - begin} messages")
        self.lead(damaged).consumer(ack_policy="none")
        reader = self.reader(damaged)
        self.assertEqual([reader.pull(batch=1).next().body.rstrip() for _ in range(110)], [body(seq) for seq in range(1, 111)])


class WhileRunning(RepairCase):
    def cold_leader(self, **stream: object) -> Node:
        """A restart empties the stream's buffers, so that reads go to its files."""
        node = self.fill(**stream)
        node.stop()
        self.cluster.start(node)
        self.lead(node)
        flip(node, body(12))
        return node

    def test_a_get_is_answered_by_the_next_leader(self) -> None:
        damaged = self.cold_leader()
        self.assertEqual(self.at(damaged).bodies(), self.expected[1])
        self.check(damaged)

    def test_a_direct_get_is_answered_by_another_replica(self) -> None:
        damaged = self.cold_leader(allow_direct=True)
        self.lead(self.others(damaged)[0])
        for _ in range(60):
            self.assertEqual(self.at(damaged).ask("$JS.API.DIRECT.GET.S.s.12")[1], body(12))
        self.check(damaged)

    def test_a_consumer_passes_over_nothing(self) -> None:
        damaged = self.cold_leader()
        reader, got = self.reader(damaged), []
        while len(got) < 14:
            if (one := reader.pull(batch=1).next()).reply:
                got.append(one)
                reader.c.send(pub(one.reply, "+ACK"))
        self.assertEqual(seqs(got), [6, *range(8, 21)])
        damaged.server.wait_log(REPAIRED)

    def test_the_scrubber_finds_what_nobody_reads(self) -> None:
        leader = self.fill("jetstream { scrub_interval: \"200ms\" }\n")
        follower = self.others(leader)[0]
        flip(leader, body(2))
        flip(follower, b"TRPSEG", offset=20)
        self.check(leader, follower)
        self.assertRegex(leader.server.http("/metrics")[2].decode(),
                         r"(?s)\ntroupe_raft_repairs_total 1\n.*repaired_messages_total 1\n.*scrubbed_bytes_total [1-9]")
