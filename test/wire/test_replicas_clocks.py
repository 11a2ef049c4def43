"""A server whose clock disagrees with the majority reports that, and goes by their time."""

import pathlib
import struct
import unittest
from datetime import datetime, timedelta, timezone

from harness.jetstream import header
from harness.replica_case import ON, ReplicaCase
from harness.server import server_binary, wait_until

LIBRARY = pathlib.Path(server_binary()).parent / "test" / "wrong_clock.so"
DAY, SECOND = 86400, 10**9


def in_hours(hours: int) -> str:
    return (datetime.now(timezone.utc) + timedelta(hours=hours)).strftime("%Y-%m-%dT%H:%M:%SZ")


@unittest.skipUnless(LIBRARY.exists(), "no test/wrong_clock.so beside the server")
class Clocks(ReplicaCase):
    def setUp(self) -> None:
        super().setUp()
        self.wrong = self.plan([ON, ON, ON + "server_tags: [wrong]\n"])[2]
        self.offset = pathlib.Path(self.folder()) / "offset"
        self.offset.write_bytes(bytes(8))
        self.wrong.env = {"LD_PRELOAD": str(LIBRARY), "TROUPE_CLOCK_AHEAD": str(self.offset)}
        self.cluster.start()
        a = self.at(self.wrong)
        for name, more in (("S", {}), ("ONE", {"replicas": 1, "placement": {"tags": ["wrong"]}})):
            self.stream(name, max_age=DAY * SECOND, duplicate_window=3600 * SECOND, allow_msg_ttl=True, allow_msg_schedules=True, **more)
            subject = name.lower()
            a.insist(subject + ".id", "x", header(Nats_Msg_Id="first"))
            a.insist(subject + ".ttl", "x", header(Nats_TTL="1h"))
            plan = header(Nats_Schedule="@at " + in_hours(1), Nats_Schedule_Target=subject + ".fired")
            self.assertEqual(a.insist(subject + ".plan", "x", plan)["seq"], 3)

    def set_ahead(self, seconds: int) -> None:
        with self.offset.open("r+b") as file:
            file.write(struct.pack("q", seconds))

    def goes_by_the_majority(self, name: str) -> None:
        a, subject = self.at(self.wrong), name.lower()
        self.assertTrue(a.insist(subject + ".id", "x", header(Nats_Msg_Id="first")).get("duplicate"))
        self.assertEqual(a.insist(subject + ".brief", "x", header(Nats_TTL="1s"))["seq"], 4)
        self.assertLess(a.api(f"STREAM.INFO.{name}")["state"]["last_ts"], in_hours(1))
        wait_until(lambda: 4 not in a.bodies(name), "the end of a TTL")
        self.assertEqual(list(a.bodies(name)), [1, 2, 3])

    def test_a_step(self) -> None:
        self.lead(self.wrong)
        self.set_ahead(2 * DAY)
        self.goes_by_the_majority("S")
        self.goes_by_the_majority("ONE")
        wait_until(lambda: "clock_skew" in self.wrong.problems(), "the problem")
        for node in self.others(self.wrong):
            self.assertNotIn("server's clock", node.server.log())
        self.set_ahead(0)
        self.wrong.server.wait_log("clock agrees with the cluster's time again")

    def test_a_start_before_the_others(self) -> None:
        self.cluster.stop()
        self.set_ahead(2 * DAY)
        self.wrong.start()
        self.assertEqual(list(self.at(self.wrong).bodies("ONE")), [1, 2, 3])
        self.wrong.server.wait_log("no majority has confirmed this server's clock")
        self.cluster.start(*self.cluster.nodes[:2])
        self.goes_by_the_majority("ONE")
        self.lead(self.wrong)
        self.goes_by_the_majority("S")
