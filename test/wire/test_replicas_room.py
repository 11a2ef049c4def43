"""Servers of a cluster at their `max_file` or `max_mem`, and on small volumes."""

import unittest

from harness import wait_until
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.room_case import BODY, MB, NO_ROOM, RoomCase


def limited(number: int, megabytes: int) -> str:
    return f"server_tags: [n{number}]\njetstream {{ max_file: {megabytes}MB, max_mem: {megabytes}MB }}\n"


@troupe_only
class Room(RoomCase):
    def with_limits(self, *megabytes: int) -> list[Node]:
        nodes = self.plan(limited(*one) for one in enumerate(megabytes))
        self.cluster.start()
        return nodes

    def outgrow(self, leader: Node, small: Node, **config: str) -> None:
        self.stream(**config)
        a = self.lead(leader)
        for _ in range(24):
            a.store("s.a", BODY)
        wait_until(lambda: "has no room" in small.trouble(), "the report of the follower")

    def test_a_server_at_its_limit_hands_over_and_takes_no_new_replica(self) -> None:
        n0, _, full = self.with_limits(1, 1, 1)
        self.stream()
        self.stream("OWN", 1, placement={"tags": ["n2"]})
        self.lead(full)
        self.fill(n0, "own.a")
        wait_until(lambda: self.leader() is not full, "another leader")
        self.at(n0).store("s.a", BODY)
        wait_until(lambda: "has no room" in full.trouble(), "the report of the follower")
        refusal = self.at(n0).api("STREAM.CREATE.T", {"name": "T", "placement": {"tags": ["n2"]}})
        self.assertIn("insufficient storage", refusal["error"]["description"])
        self.stream("M", storage="memory")
        self.purge(n0, "OWN")
        self.await_recovery(n0)

    def test_a_leader_that_gets_full_holds_publishes_for_its_successor(self) -> None:
        n0, _, small = self.with_limits(64, 64, 1)
        self.stream()
        self.lead(small)
        a = self.at(n0)
        self.assertEqual([a.publish("s.a", BODY).get("seq") for _ in range(16)], list(range(1, 17)))
        self.assertIsNot(self.leader(), small)

    def test_a_follower_stops_at_its_limit_and_skips_to_a_purge(self) -> None:
        n0, _, small = self.with_limits(64, 64, 1)
        self.outgrow(n0, small, storage="memory")
        self.assertLess(self.held(small)["bytes"], 1.25 * MB)
        self.purge(n0)
        self.await_recovery(n0)

    def test_a_follower_that_the_quorum_needs_reaches_the_purge(self) -> None:
        n0, n1, small = self.with_limits(64, 64, 1)
        self.outgrow(n0, small)
        self.kill(n1)
        n0.server.wait_log("a majority of its replicas")
        self.assertEqual(code(self.at(n0).insist("s.a")), NO_ROOM)
        self.purge(n0)
        self.await_recovery(n0)

    def test_the_default_max_file_follows_space_that_another_program_frees(self) -> None:
        node, _, _ = self.on_volumes(64, 64, 64)

        def max_file() -> int:
            return int(node.server.json("/jsz")["config"]["max_storage"])

        filler = self.volume(node) / "filler"
        filler.write_bytes(bytes(40 * MB))
        node.reload(node.config)  # a reload chooses the default as a start does
        wait_until(lambda: max_file() < 24 * MB, "the default for the filled volume")
        filler.unlink()
        wait_until(lambda: max_file() > 40 * MB, "the default for the freed volume")

    def test_full_volumes_are_read_and_purged(self) -> None:
        n0, _, _ = self.on_volumes(24, 24, 24)
        self.stream()
        self.at(n0).consumer()
        self.fill(n0, burst=3)
        self.assertGreater(self.held(self.leader())["bytes"], 8 * MB)
        self.assertEqual(self.reader(n0).pull().next().body, BODY)
        self.purge(n0)
        self.await_recovery(n0)
        self.assertNotIn("the disk is full", self.cluster.log())


if __name__ == "__main__":
    unittest.main()
