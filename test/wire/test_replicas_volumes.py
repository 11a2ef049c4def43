"""Small volumes of a cluster are filled and emptied in each way, again and again, without a restart."""

import contextlib
import os
import unittest

from harness import wait_until
from harness.client import pub
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.room_case import BODY, MB, NO_ROOM, RoomCase

BEYOND_THE_VOLUME = "jetstream { max_file: 1GB }\n"


@troupe_only
class Volumes(RoomCase):
    def work_off(self, via: Node) -> None:
        a, reader = self.at(via), self.reader(via)
        while a.insist("$JS.API.STREAM.INFO.S")["state"]["messages"]:
            if (job := reader.pull(expires=10**9).next()).reply:
                self.assertIn(job.body, (BODY, b""))
                a.ask(job.reply, "+ACK")

    def shorten(self, via: Node) -> None:
        config = self.at(via).insist("$JS.API.STREAM.INFO.S")["config"]
        for most in (3, -1):
            self.assertNotIn("error", self.at(via).insist("$JS.API.STREAM.UPDATE.S", {**config, "max_msgs": most}))

    def await_resignation(self, leader: Node) -> None:
        leader.server.wait_log("has ceased to lead before a commit")
        # Under a sanitizer 7 MB can take one turn of seconds, and the others then depose the leader first.
        if not (os.environ.get("WIRE_SANITIZED") and "its beats are missing" in self.cluster.log()):
            leader.server.wait_log("a majority has no room for its last messages")

    def fill_and_empty(self, nodes: list[Node]) -> None:
        self.stream(retention="workqueue")
        self.stream("OTHER")
        self.at(nodes[0]).consumer(ack_wait=2 * 10**9)
        for empty in (self.purge, self.work_off, self.shorten) * 2:
            self.fill(nodes[0], burst=7)
            empty(nodes[0])
            for stream in ("S", "OTHER"):
                self.await_recovery(nodes[0], stream)
        self.assertNotIn("the disk is full", self.cluster.log())

    def test_equal_volumes_with_default_limits(self) -> None:
        self.fill_and_empty(self.on_volumes(48, 48, 48))

    def test_unequal_volumes_with_limits_beyond_them(self) -> None:
        self.fill_and_empty(self.on_volumes(128, 48, 24, config=BEYOND_THE_VOLUME))

    def test_a_bounded_stream_takes_twice_its_volume(self) -> None:
        n0, _, _ = self.on_volumes(48, 48, 48)
        self.stream(max_bytes=24 * MB)
        for _ in range(800):
            self.at(n0).store("s.a", BODY)
        self.await_recovery(n0)

    def test_a_volume_at_its_headroom_is_a_problem(self) -> None:
        self.on_volumes(96, 96, 96, config=BEYOND_THE_VOLUME)
        leader = self.stream(replicas=1)
        self.fill(leader)
        wait_until(lambda: "storage_low" in leader.problems(), "the problem")

    def test_a_burst_that_fits_is_stored(self) -> None:
        self.on_volumes(48, 48, 48)
        leader = self.stream()
        self.at(leader).c.send(pub("s.a", BODY) * 223)
        self.assertEqual(self.at(leader).store("s.a", BODY), 224)

    def test_two_of_five_drop_a_message_that_only_they_can_store(self) -> None:
        n0, *_ = self.on_volumes(128, 128, 12, 12, 12, config=BEYOND_THE_VOLUME + "max_payload: 8MB\n")
        self.stream(replicas=5)
        self.lead(n0).c.send(pub("s.a", bytes(7 * MB)))
        self.await_resignation(n0)
        wait_until(lambda: self.held(n0)["messages"] == 0 and not n0.trouble(), "a leader without the message")
        self.await_recovery(n0)
        self.assertEqual(self.held(n0)["messages"], 1)

    def test_a_message_that_no_majority_can_store_is_dropped(self) -> None:
        n0, n1, _ = self.on_volumes(128, 12, 12, config=BEYOND_THE_VOLUME + "max_payload: 8MB\n")
        self.stream()
        self.assertEqual(code(self.lead(n1).publish("s.a", bytes(7 * MB))), NO_ROOM)
        self.lead(n0).c.send(pub("s.a", bytes(7 * MB)))
        self.await_resignation(n0)
        self.await_recovery(n0)
        self.assertEqual(self.held(n0)["messages"], 1)
        self.assertNotIn("the disk is full", self.cluster.log())

    def test_another_program_fills_the_volumes_of_a_majority(self) -> None:
        n0, *followers = self.on_volumes(48, 48, 48)
        self.stream()
        a = self.lead(n0)
        for _ in range(160):
            a.store("s.a", BODY)
        for node in followers:
            with contextlib.suppress(OSError):
                (self.volume(node) / "ballast").write_bytes(bytes(48 * MB))
        a.c.send(pub("s.a", BODY) * 40)
        wait_until(lambda: "a majority of its replicas" in n0.server.log(), "the refusal")
        self.purge(n0)
        self.await_recovery(n0)


if __name__ == "__main__":
    unittest.main()
