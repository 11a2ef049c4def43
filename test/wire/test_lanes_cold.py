"""The lanes of cold storage. See test_lanes.py."""

import base64
from contextlib import closing
from typing import Any

from harness import run_binary
from harness.bulk import BulkClient
from harness.cold_case import ColdCase, body_of
from harness.lane_case import FLAG, LaneCase

S = 'stream "S"'


class Cold(LaneCase, ColdCase):
    def start_target(self) -> None:
        server = ColdCase.boot(self, flags=(FLAG,))
        self.watch(server, self.client(server))
        self.other = self.enterContext(closing(BulkClient(server)))

    def begin(self) -> None:
        """Starts a server with the tiered stream S, and a plain stream that no fault may disturb."""
        self.start_target()
        self.stored = 0
        self.other.call("STREAM.CREATE.OTHER", name="OTHER")
        self.create()

    def assert_serves(self) -> None:
        super().assert_serves()
        self.stored += 1
        self.assertEqual(self.other.store([("OTHER", b"x")]), self.stored)

    def get(self, seq: int) -> Any:
        answer = self.c.api("STREAM.MSG.GET.S", {"seq": seq})
        return answer.get("error") or base64.b64decode(answer["message"]["data"])

    def offload_through_faults(self) -> None:
        """A throw fails the stream, so one publish makes the second object due: none is under way then."""
        self.begin()
        self.held(lambda: self.await_cold(1), S, begin=lambda: self.fill(last=3000))
        self.fill(first=3001, last=3800)
        self.thrown(lambda: self.c.store([("S.0", body_of(3801, 600_000))]), S)
        self.await_cold(2)
        self.assertEqual([self.get(seq) for seq in (1, 3001)], [body_of(1), body_of(3001)])

    def test_cold_build(self) -> None:
        self.offload_through_faults()

    def test_cold_write(self) -> None:
        self.offload_through_faults()

    def test_cold_read(self) -> None:
        self.begin()
        self.fill()
        self.await_cold(3)
        self.node.stop()  # so that no cache has the messages
        self.start_target()
        reader = self.c.call("CONSUMER.CREATE.S", stream_name="S", config={"ack_policy": "none", "inactive_threshold": 120 * 10**9})
        (first,) = self.held(lambda: self.c.fetch("S", reader["name"], 1), S)
        self.assertEqual(first.body, body_of(1))
        self.assertEqual(self.thrown(lambda: self.get(5000), S)["err_code"], 10051)
        self.eventually(lambda: self.get(5000) == body_of(5000), "the cold message")

    def test_cold_claim(self) -> None:
        self.begin()
        self.target.wait_log("has this cluster's claim, and no other")

        def is_claimed() -> bool:
            return run_binary("cold", "claim", str(self.target.pid)).returncode == 0

        self.assertTrue(self.held(is_claimed, "claims"))
        self.assertFalse(self.thrown(is_claimed, "claims"))
        self.eventually(is_claimed, "a new claim")
        self.fill(last=3000)
        self.await_cold(1)
