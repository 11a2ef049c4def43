"""Streams with `troupe.sync=lazy`: when they sync, and what outlives kills."""

import unittest

from harness.jetstream import header
from harness.openmetrics import parse
from harness.reload_case import troupe_only
from harness.replica_case import ReplicaCase
from harness.server import wait_until

LAZY = {"troupe.sync": "lazy"}
COUNT = 100


@troupe_only
class Lazy(ReplicaCase):
    def syncs(self) -> int:
        return sum(parse(node.server.http("/metrics")[2].decode())["troupe_jetstream_sync_duration_seconds"]["count"]
                   for node in self.cluster.nodes if node.is_up)

    def syncs_of_publishes(self, headers: str | None = None) -> int:
        a, before = self.at(self.leader()), self.syncs()
        for _ in range(COUNT):
            self.assertIn("seq", a.publish("s.a", "x", headers))
        return self.syncs() - before

    def await_laziness(self) -> None:
        wait_until(lambda: self.syncs_of_publishes() < COUNT / 2, "publishes without syncs", 30)

    def test_an_update_switches_it_on_and_off(self) -> None:
        a = self.at(self.form()[0])
        for replicas in (1, 3):
            with self.subTest(replicas=replicas):
                self.stream(replicas=replicas)
                config = a.api("STREAM.INFO.S")["config"]
                self.assertNotIn("error", a.api("STREAM.UPDATE.S", config | {"metadata": LAZY}))
                self.await_laziness()
                self.assertGreaterEqual(self.syncs_of_publishes(header(Troupe_Dead_Stream="JOBS")), COUNT * (replicas // 2 + 1))
                self.await_laziness()
                self.assertNotIn("error", a.api("STREAM.UPDATE.S", config))
                self.assertGreaterEqual(self.syncs_of_publishes(), COUNT * (replicas // 2 + 1))
                self.assertTrue(a.api("STREAM.DELETE.S")["success"])

    def test_a_kill_of_all_loses_nothing(self) -> None:
        nodes = self.form()
        a = self.at(self.stream(metadata=LAZY))
        self.await_laziness()
        last = a.store("s.a", "last")
        for node in nodes:
            node.kill()
        self.cluster.start()
        self.await_current()
        self.assertEqual(self.at(self.leader()).bodies(), dict.fromkeys(range(1, last), b"x") | {last: b"last"})

    def test_without_a_replica_it_syncs_and_outlives_a_second_kill(self) -> None:
        self.form()
        leader = self.stream(metadata=LAZY)
        self.await_laziness()
        gone, other = self.others(leader)
        self.kill(gone)
        wait_until(lambda: self.syncs_of_publishes() >= 2 * COUNT, "a sync for each publish")
        other.kill()
        self.cluster.start(other)
        self.assertIn("seq", self.at(leader).insist("s.a"))

    def test_two_of_three_go_on_after_a_clean_stop_of_all(self) -> None:
        nodes = self.form()
        self.stream(metadata=LAZY)
        self.await_laziness()
        for node in nodes:
            node.stop()
        self.cluster.start(*nodes[:2])
        self.assertIn("seq", self.at(nodes[0]).insist("s.a"))

    def test_refusals(self) -> None:
        a = self.at(self.form()[0])
        for config, why in (({"metadata": {"troupe.sync": "Lazy"}}, "must be `lazy`"), ({"metadata": LAZY, "storage": "memory"}, "in memory")):
            self.assertIn(why, a.api("STREAM.CREATE.S", {"name": "S", **config})["error"]["description"])


if __name__ == "__main__":
    unittest.main()
