"""A cold store that hangs, fails or lies, and a disk that fills up meanwhile: MinIO behind a relay."""

import json
import os
import pathlib
import shlex
import subprocess

from harness.client import pub
from harness.cold_case import SECOND, ColdCase, body_of
from harness.consumers import Reader
from harness.minio import BUCKET, KEYS, REGION, Minio, Relay
from harness.server import server_binary, wait_until
from harness.status_case import problems


class Outage(ColdCase):
    minio: Minio

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.minio = cls.enterClassContext(Minio())

    def setUp(self) -> None:
        super().setUp()
        self.relay = self.enterContext(Relay(self.minio))

    def place(self) -> str:
        return f'url: "s3://{BUCKET}/{self._testMethodName}", region: "{REGION}", endpoint: "http://127.0.0.1:{self.relay.port}"\n{KEYS}'

    def await_figure(self, name: str, least: int) -> None:
        wait_until(lambda: self.node.json("/jsz")["cold_storage"][name] >= least, name, 60)

    def replays(self, count: int) -> None:
        self.c.add_consumers("S", {"ALL": {"ack_policy": "none"}})
        for first in range(1, count + 1, 500):
            some = self.c.fetch("S", "ALL", min(500, count + 1 - first))
            self.assertEqual([(one.seq, one.body) for one in some], [(n, body_of(n)) for n in range(first, first + len(some))])

    def test_a_hanging_store_delays_only_the_readers_of_cold_messages(self) -> None:
        self.boot()
        self.create(allow_direct=True)
        self.fill()
        self.await_cold(3)
        self.relay.is_open.clear()
        self.c.add_consumers("S", {f"C{n}": {} for n in range(30)})
        pulls = [Reader(self, self.node).pull(f"S.C{n}", idle_heartbeat=SECOND // 5, expires=600 * SECOND) for n in range(30)]
        cold = Reader(self, self.node)
        for subject, body in (("STREAM.MSG.GET", {"seq": 5}), ("DIRECT.GET", {"seq": 2500}), ("STREAM.MSG.DELETE", {"seq": 4500})):
            cold.c.send(pub(f"$JS.API.{subject}.S", json.dumps(body), cold.inbox))
        cold.c.fence()
        self.assertEqual(self.c.call("STREAM.MSG.GET.S", seq=7000)["message"]["seq"], 7000)
        self.c.add_consumers("S", {"NEW": {"deliver_policy": "last"}})
        self.assertEqual(self.c.fetch("S", "NEW", 1)[0].seq, 7000)
        self.assertEqual(cold.c.read_to_fence(), [])  # they have overtaken the three
        self.fill(first=7001, last=10_000)
        for one in cold.take(3):
            self.assertIn("cannot be read from the cold store", one.status or json.loads(one.body)["error"]["description"])
        self.assertEqual({one.next().status for one in pulls}, {"100 Idle Heartbeat"})
        self.relay.is_open.set()
        for one in pulls:
            self.assertEqual(next(got for got in iter(one.next, None) if not got.status).seq, 1)
        self.relay.is_open.clear()
        cold.c.send(pub("$JS.API.STREAM.MSG.GET.S", '{"seq": 5000}', cold.inbox)).fence()
        self.node.stop()

    def test_failed_and_spoiled_requests_lose_nothing(self) -> None:
        self.boot()
        self.create()
        for round_, fault in enumerate(("spoils_writes", "drops_answers", "failure")):
            wait_until(lambda: self.minio.objects(f"{self._testMethodName}/claims/"), "the claim")
            self.relay.chooses = lambda method, path: method == "PUT" and path.endswith(".seg")
            setattr(self.relay, fault, (503, "SlowDown") if fault == "failure" else True)
            self.fill(first=2200 * round_ + 1, last=2200 * (round_ + 1))
            wait_until(lambda: problems(self.node, "cold_store_failed"), f"the problem with {fault}")
            self.assertEqual(len(self.lists()), round_)
            self.relay.heal()
            self.await_cold(round_ + 1)
            wait_until(lambda: not problems(self.node, "cold_store_failed"), "the end of the problem")
        self.relay.spoils_reads = True
        self.assertEqual(self.c.api("STREAM.MSG.GET.S", {"seq": 1})["error"]["err_code"], 10051)
        self.relay.heal()
        self.replays(6600)

    def test_a_full_disk_drains_once_the_store_is_back(self) -> None:
        mount = ["unshare", "-m" if os.geteuid() == 0 else "-rm", "sh", "-c", 'mount -t tmpfs -o size=64m tmpfs "$0" && exec "$@"', self.store]
        if subprocess.run([*mount, "true"], capture_output=True, check=False).returncode:
            self.skipTest("a small volume needs root or user namespaces")
        script = pathlib.Path(self.folder()) / "troupe"
        script.write_text(f'#!/bin/sh\nexec {shlex.join([*mount, server_binary()])} "$@"\n')
        script.chmod(0o755)
        self.boot(jetstream="max_file: 1GB", binary=str(script))
        self.create()
        wait_until(lambda: self.minio.objects(f"{self._testMethodName}/claims/"), "the claim")
        self.relay.failure = (503, "SlowDown")
        stored = 0
        while "error" not in (answer := self.c.publish("S.a", body_of(stored + 1, 100_000))):
            stored = answer["seq"]
        self.assertEqual(answer["error"]["err_code"], 10023)
        self.relay.heal()
        self.await_figure("cold_messages", stored - 25)
        wait_until(lambda: "error" not in self.c.publish("S.a", "more"), "room")
        self.assertEqual(self.c.state("S")["messages"], stored + 1)
