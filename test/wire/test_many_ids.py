"""The ids of a large duplicate window are freed beside the reactors."""

from harness.jetstream import Asker, StreamCase, header
from harness.lane_case import LaneCase

IDS = 5000
HOUR = 3600 * 10**9


class ManyIds(LaneCase, StreamCase):
    @property
    def lane(self) -> str:
        return "compact-memory"  # a file stream has no other work for it

    def test_they_outlive_a_purge_and_a_lane_frees_them(self) -> None:
        a = Asker(self, self.boot("", "-js", "-sd", self.folder()))
        a.create("ORDERS", subjects=["s"], storage="file", duplicate_window=HOUR)
        a.c.send(b"".join(b"HPUB s 33 33\r\nNATS/1.0\r\nNats-Msg-Id: %06d\r\n\r\n\r\n" % n for n in range(1, IDS + 1)))
        self.assertEqual(a.api("STREAM.PURGE.ORDERS")["purged"], IDS)
        for n in (1, IDS):
            self.assertIn(f'"seq":{n},"duplicate": true'.encode(), a.ask("s", "", header(Nats_Msg_Id=f"{n:06}"))[1])
        self.order("--hang")
        try:
            self.assertTrue(a.api("STREAM.DELETE.ORDERS")["success"])
            self.assertIn("ORDERS", self.await_row(lambda row: row["jobs"], "the job that frees the ids")["oldest_job"])
        finally:
            self.order("--release")
        self.assertEqual(self.await_idle()["failures"], 0)
