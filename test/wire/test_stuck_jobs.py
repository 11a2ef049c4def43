"""What an operator sees of a job that hangs or throws."""

import re
import unittest
from typing import Any

from harness import Server, msg, pub, wait_until
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller
from harness.server import run_binary
from harness.status_case import StatusCase
from test_supervision import BUDGET, FLAG, REASON, assert_stops, await_row, below, doomed, fail


def order(server: Server, lane: str, *flags: str) -> None:
    done = run_binary("fail", "lane", str(server.pid), "--name", lane, *flags)
    assert done.returncode == 0, done.stderr


def row(server: Server, lane: str) -> Any:
    return next((one for one in below(server.json("/actorz")["root"]) if (one["kind"], one["name"]) == ("lane", lane)), {})


def create(api: Caller, server: Server, name: str) -> None:
    """Creates a stream, and waits for the write of its first turn, which would meet the next fault."""
    api.create(name, subjects=[name])
    api.api(f"STREAM.INFO.{name}")
    wait_until(lambda: (lane := row(server, "commit")) and lane["jobs"] == lane["mailbox_depth"] == 0, "the stream's first write")


def sample(server: Server, name: str, lane: str) -> float:
    return float(re.findall(rf'^troupe_lane_{name}{{lane="{lane}"}} (\S+)', server.http("/metrics")[2].decode(), re.M)[0])


def problems(server: Server, kind: str) -> list[Any]:
    return [one for one in server.json("/statusz")["problems"] if one["kind"] == kind]


@troupe_only
class StuckJobs(StatusCase):
    def setUp(self) -> None:
        self.server = self.start(FLAG, "-sd", "{dir}/store", config=ON, monitor=True)
        self.api = Caller(self, self.server)
        for name in ("ORDERS", "OTHER"):
            create(self.api, self.server, name)

    def hang_a_write(self, server: Server) -> Any:
        order(server, "commit", "--hang")
        client = self.client(server).send("SUB ack 1\r\n").send(pub("ORDERS", "x", "ack")).fence()
        wait_until(lambda: row(server, "commit").get("jobs"), "the write")
        return client

    def test_a_disk_that_hangs(self) -> None:
        server = self.server
        self.assertEqual(sample(server, "oldest_job_seconds", "migration"), 0)
        order(server, "disk-probe", "--hang")
        client = self.hang_a_write(server).send(pub("OTHER", "x", "ack")).fence()
        fail(server, "workers")  # its successor knows the job too
        wait_until(lambda: 'Lane commit is stuck: a write for stream "ORDERS" in account "$G"' in server.log(), "the log's line", 40)
        (problem,) = wait_until(lambda: [p for p in problems(server, "stuck_job") if p["title"] == "Lane commit is stuck"], "the problem", 30)
        self.assertEqual((problem["stream"], problem["severity"]), ("ORDERS", "critical"))
        self.assertEqual(row(server, "commit")["state"], "stuck")
        self.assertGreaterEqual(sample(server, "oldest_job_seconds", "commit"), 10)
        self.assertGreaterEqual(sample(server, "waiting_jobs", "commit"), 1)
        self.assertIn(b"troupe_jetstream_disk_free_bytes", server.http("/metrics")[2])
        probes = ("", "?js-enabled-only=true", "?js-server-only=true", "?js-meta-only=true")
        self.assertEqual([server.http("/healthz" + query)[0] for query in probes], [503, 200, 200, 200])
        self.client().send("SUB core 1\r\n").send(pub("core", "x")).expect(msg("core", 1, "x"))

        for lane in ("commit", "disk-probe"):
            order(server, lane, "--release")
        for _ in range(2):
            self.assertRegex(client.read_op(), rb'"seq": ?1')
        server.wait_log("Lane commit: the stuck job has ended")
        self.assertEqual(server.http("/healthz")[0], 200)
        wait_until(lambda: not problems(server, "stuck_job"), "the problem's end", 30)
        self.assertEqual(server.log().count("Lane commit is stuck"), 1)

    def test_an_exception_is_a_problem(self) -> None:
        order(self.server, "commit")
        self.assertIn(b'"error"', self.api.ask("ORDERS", "x")[1])
        self.assertEqual(self.api.store("OTHER"), 1)
        self.assertRegex(self.problem(self.server, "job_failed")["reason"], f'"ORDERS".*{REASON}')
        self.assertEqual(sample(self.server, "failed_jobs_total", "commit"), 1)

    def test_a_stop_ends_an_injected_hang(self) -> None:
        server = doomed(self, ON)
        create(Caller(self, server), server, "ORDERS")
        client = self.hang_a_write(server)
        server.stop()
        self.assertRegex(client.read_op(), rb'"seq": ?1')

    def test_wrong_orders(self) -> None:
        for words, code, text in (("lane", 1, "commit raft-log"), ("lane --name comit --hang", 1, "no such lane"),
                                  ("stream --hang", 2, "belong to lane"), ("lane --name commit --hang --release", 2, "either")):
            done = run_binary("fail", *words.split(), str(self.server.pid))
            self.assertEqual(done.returncode, code, words)
            self.assertIn(text, done.stderr.decode())
        self.assertIn(FLAG, run_binary("fail", "lane", "--name", "commit", "--hang", str(self.start().pid)).stderr.decode())

    def test_the_supervisor_has_a_budget(self) -> None:
        server = doomed(self)
        for n in range(1, BUDGET + 1):
            fail(server, "workers")
            await_row(server, "workers", n)
        fail(server, "workers")
        assert_stops(server, "failed too often")


if __name__ == "__main__":
    unittest.main()
