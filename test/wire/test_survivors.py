"""A stream goes on wherever a survivor must have all that was confirmed."""

import os
import signal
import unittest

from harness import wait_until
from harness.jetstream_cluster import Node
from harness.member_case import MemberCase
from harness.reload_case import troupe_only

PINNED = "server_tags: [pinned]"


@troupe_only
class Survivors(MemberCase):
    def remove(self, node: Node) -> None:
        self.assertTrue(self.system.insist("$JS.API.SERVER.REMOVE", {"peer": node.name})["success"])

    def begin_pair(self, storage: str = "file") -> list[Node]:
        """S is on n0 and n1. Its leader n1 dies right after a PubAck."""
        nodes = self.begin(PINNED, PINNED, "")
        self.stream("S", 2, storage=storage, placement={"tags": ["pinned"]})
        self.config = self.update(placement=None)["config"]
        self.lead(nodes[1])
        self.fill(20)
        self.kill(nodes[1])
        self.a.insist("$JS.API.STREAM.NAMES")
        return nodes

    def await_line(self, text: str) -> None:
        wait_until(lambda: any(text in node.server.log() for node in self.others()), f"the line '{text}'", 30)

    def test_one_of_two_goes_on_after_the_removal_of_the_other(self) -> None:
        nodes = self.begin_pair()
        self.remove(nodes[1])
        self.await_line("goes on from the replica of n0, which has all confirmed messages")
        self.assertEqual(self.settled(2), {"n0", "n2"})
        self.fill(1)
        self.assertEqual(self.a.bodies(), self.acked)
        self.assertEqual(os.listdir(nodes[2].store + "/troupe/quarantine"), [])
        nodes[1].start()
        nodes[1].server.wait_log("JetStream being DISABLED")

    def test_one_of_two_in_memory_keeps_what_it_has_acked_and_not_applied(self) -> None:
        self.remove(self.begin_pair("memory")[1])
        self.await_line("goes on from the replica of n0, which has all confirmed messages")
        self.assertEqual(self.settled(2), {"n0", "n2"})
        self.fill(1)
        self.assertEqual(self.a.bodies(), self.acked)

    def test_one_of_two_goes_on_after_scaling_to_one(self) -> None:
        self.begin_pair()
        answer = self.a.api("STREAM.UPDATE.S", {**self.config, "num_replicas": 1})
        self.assertIn("the change is recorded", answer["error"]["description"])
        self.await_line("goes on from the replica of n0, which has all confirmed messages")
        self.assertEqual(self.settled(1), {"n0"})
        self.fill(1)
        self.assertEqual(self.a.bodies(), self.acked)

    def test_a_memory_stream_whose_leader_has_restarted_goes_on_after_the_removal_of_the_third(self) -> None:
        nodes = self.begin("", "", "")
        self.stream(storage="memory")
        self.lead(nodes[1])
        self.fill(20)
        self.kill(nodes[2])
        self.a.store("s.a", "commits the others")
        self.kill(nodes[1])
        nodes[1].start()
        self.a.insist("$JS.API.STREAM.NAMES")
        self.remove(nodes[2])
        self.await_line("Confirmed messages may be lost")
        wait_until(lambda: any("possible_loss" in node.problems() for node in self.others()), "the problem")
        self.assertEqual(self.settled(2), {"n0", "n1"})
        self.fill(1)
        self.assertLessEqual(self.acked.items(), self.a.bodies().items())

    def test_a_memory_stream_goes_on_with_its_leader_and_a_restarted_follower(self) -> None:
        nodes = self.begin("", "", "")
        self.stream(storage="memory")
        self.lead(nodes[0])
        self.fill(1)
        self.await_current()
        self.kill(nodes[2])
        for _ in range(2):
            self.fill(20)
            self.kill(nodes[1])
            nodes[1].start()
        self.fill(1)
        self.assertEqual(self.a.bodies(), self.acked)

    def test_a_lazy_stream_warns_after_a_crash_of_all(self) -> None:
        self.begin("", "", "")
        self.stream(metadata={"troupe.sync": "lazy"})
        self.await_current()
        self.fill(200)
        for node in self.cluster.nodes:
            os.kill(node.server.pid, signal.SIGSTOP)  # or the others would sync after the first kill
        self.cluster.kill()
        self.cluster.start()
        self.await_line("syncs lazily, and goes on after a crash of most of its servers")
        wait_until(lambda: any("possible_loss" in node.problems() for node in self.others()), "the problem")


if __name__ == "__main__":
    unittest.main()
