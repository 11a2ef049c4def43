"""nats.js and nats.py work on ordered jobs with dead letters, and on a linearizable bucket, and meet a rate limit, while a server dies.

    work REPLICAS   creates the queue `jobs_<library>` and starts workers. Job n has the subject `jobs.<library>.<key>`. A worker puts n into
                    the bucket `last`, and prints `job KEY BEFORE N`. It terminates 10, 30 ..., and refuses 20, 40 ... with NAKs.
                    The put names its revision: a worker may outlast its ack wait, and must not undo a later job.
    flood COUNT     publishes to `flood`, and flushes
"""

import contextlib
import json
import subprocess
import tempfile
import time
import unittest

from driven import DRIVERS, PATIENCE, Driven
from harness import RawClient, Timeout, hpub, server_binary, wait_until
from harness.fault_cluster import FaultCluster
from harness.jetstream import header

LIBRARIES = [library for library in ("node", "python") if library in DRIVERS]
QUEUES = [f"jobs_{library}" for library in LIBRARIES]
KEYS, JOBS = 3, 120


def store(nodes: FaultCluster, subject: str, n: int) -> None:
    def attempt() -> bool:
        with contextlib.suppress(Timeout), RawClient(nodes.addresses["n1"].port, deadline=2).connect(headers=True) as c:
            c.send(b"SUB done 1\r\n" + hpub(subject, header(Nats_Msg_Id=f"{subject}{n}"), str(n), "done"))
            return b'"error"' not in c.read_op()
        return False

    wait_until(attempt, f"a PubAck on {subject}", PATIENCE)


@unittest.skipUnless(LIBRARIES, "no client library")
class Jobs(unittest.TestCase):
    def work(self, size: int) -> None:
        with FaultCluster.of_test(size, proxied=False) as nodes, tempfile.TemporaryDirectory() as backups:
            def troupe(*args: str) -> str:
                done = subprocess.run([server_binary(), *args, str(nodes.pids()[0]), "--json"], capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                return str(json.loads(done.stdout.splitlines()[-1])["text"])

            def publish(numbers: range) -> None:
                for n in numbers:
                    for library in LIBRARIES:
                        store(nodes, f"jobs.{library}.{n % KEYS}", n)

            nodes.api("STREAM.CREATE.DEAD", name="DEAD", subjects=["dead.*"], num_replicas=size)
            nodes.api("STREAM.CREATE.KV_last", name="KV_last", subjects=["$KV.last.>"], num_replicas=size, max_msgs_per_subject=1,
                      allow_direct=True, metadata={"troupe.linearizable": "true"})
            clients = [Driven(self, library, nodes.url("n1")) for library in LIBRARIES]
            for client in clients:
                for key in range(KEYS):
                    store(nodes, f"$KV.last.{client.library}.{key}", 0)
                client.do(f"work {size}")
            victim = "n2" if size > 1 else "n1"
            if size > 1:
                nodes.lead_at(victim, "DEAD", "KV_last", *QUEUES)
            publish(range(1, JOBS // 2))
            troupe("backup", backups)
            with nodes.fault("kill", victim):
                if size > 1:
                    publish(range(JOBS // 2, JOBS + 1))
            if size == 1:
                publish(range(JOBS // 2, JOBS + 1))
            wait_until(lambda: not any(nodes.api(f"STREAM.INFO.{name}")["state"]["messages"] for name in QUEUES), "empty queues", PATIENCE)
            for client in clients:
                client.kill()
                self.check_order(client)
            troupe("backup", backups)
            self.assertEqual(troupe("redrive", "DEAD"), f"{JOBS // 10 * len(LIBRARIES)} dead letters sent back")
            nodes.api("STREAM.DELETE.DEAD")
            troupe("restore", backups, "--stream", "DEAD")
            self.assertEqual(nodes.api("STREAM.INFO.DEAD")["state"]["messages"], JOBS // 10 * len(LIBRARIES))

    def check_order(self, client: Driven) -> None:
        """A job finds the one before it in the bucket, or itself if it comes again."""
        good = [n for n in range(1, JOBS + 1) if n % 10]
        jobs = [tuple(map(int, line.split()[1:])) for line in client.said("job")]
        self.assertEqual(sorted({n for _, n in jobs}), good, client.library)
        for n in good:
            earlier = max((k for k in good if k < n and k % KEYS == n % KEYS), default=0)
            self.assertEqual(min(before for before, own in jobs if own == n), earlier, f"{client.library}, job {n}")

    def flood(self, size: int) -> None:
        limit = "authorization { users: [{user: app, password: p, rate_limit: {msgs: 200}}] }\nno_auth_user: app\n"
        with FaultCluster.of_test(size, proxied=False, more=limit) as nodes, RawClient(nodes.addresses["n1"].port).connect() as reader:
            reader.send("SUB flood 1\r\n").fence()
            clients, began = [Driven(self, library, nodes.url("n1")) for library in LIBRARIES], time.monotonic()
            for client in clients:
                client.begin("flood 300")
            got = [reader.read_op() for _ in range(250)]
            with nodes.fault("kill", "n2") if size > 1 else contextlib.nullcontext():
                got += [reader.read_op() for _ in range(300 * len(clients) - 250)]
            self.assertGreater(time.monotonic() - began, (len(got) - 210) / 200)
            for client in clients:
                client.do()
                self.assertEqual(sum(client.library.encode() in one for one in got), 300)

    def test_on_one_node(self) -> None:
        self.work(1)
        self.flood(1)

    def test_on_three_nodes(self) -> None:
        self.work(3)
        self.flood(3)
