"""A message that the server moves between streams during `troupe backup` is in at least one of them."""

import concurrent.futures
import itertools
import json
import os
import signal
import subprocess
import unittest
from collections.abc import Callable
from typing import Any

from harness import Server, pub, wait_until
from harness.commands import command, texts
from harness.consumers import Reader
from harness.jetstream import header
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.server import server_binary

ACCOUNTS = """accounts {
  Z { jetstream: enabled, users: [{user: z, password: p}]
      mappings: { decoy: [{destination: left, weight: 50}, {destination: right, weight: 50}] }
      exports: [{service: "$JS.API.CONSUMER.>"}, {service: "$JS.FC.>"}, {stream: "copy.>"}] }
  B { jetstream: enabled, users: [{user: b, password: p}]
      imports: [{service: {account: Z, subject: "$JS.API.CONSUMER.>"}, to: "Z.API.CONSUMER.>"},
                {service: {account: Z, subject: "$JS.FC.>"}}, {stream: {account: Z, subject: "copy.>"}}] }
}
no_auth_user: z
"""
B = {"user": "b", "pass": "p"}


def queue(a: Caller, name: str, letters: str = "", jobs: range = range(0), **config: Any) -> None:
    a.create(name, **{"subjects": [name.lower()], "retention": "workqueue", **config})
    if letters:
        a.consumer("C", name, metadata={"troupe.dead_letter": letters})
    for n in jobs:
        a.store(name.lower(), str(n))


def jobs_in(a: Caller, *streams: str) -> set[int]:
    return {int(body) for name in streams for body in a.bodies(name).values()}


def await_count(a: Caller, stream: str, count: int) -> None:
    wait_until(lambda: a.api(f"STREAM.INFO.{stream}")["state"]["messages"] == count, f"{count} messages in {stream}")


@troupe_only
class Moves(ReplicaCase):
    def setUp(self) -> None:
        self.to = os.path.join(self.folder(), "backups")

    def single(self) -> Caller:
        self.node = self.start(ACCOUNTS)
        self.worker = Reader(self, self.node)
        return Caller(self, self.node)

    def terminate(self, stream: str) -> None:
        """One job, if there is one."""
        job = self.worker.pull(f"{stream}.C", no_wait=True).next()
        if not job.status:
            self.worker.c.send(pub(job.reply, "+TERM"))

    def backup(self, *args: str) -> list[str]:
        return list(texts(command(self.node, "backup", self.to, *args), "saved"))

    def backup_during(self, step: Callable[[], None]) -> list[str]:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            run = pool.submit(self.backup)
            while not run.done():
                step()
        return run.result()

    def restored(self, *args: str) -> Server:
        fresh = self.start(ACCOUNTS)
        command(fresh, "restore", self.to, "--replicas", "1", *args)
        return fresh

    def saved_jobs(self, *streams: str) -> set[int]:
        """Each stream has a server of its own, where its jobs cannot move."""
        return {n for name in streams for n in jobs_in(Caller(self, self.restored("--stream", name)), name)}

    def test_a_busy_chain_behind_a_mapping(self) -> None:
        a = self.single()
        for name in ("LEFT", "RIGHT", "DECOY"):
            queue(a, name)
        queue(a, "RETRY", "decoy")
        queue(a, "NEW", "retry", range(20))
        numbers = itertools.count(20)

        def step() -> None:
            a.store("new", str(next(numbers)))
            self.terminate("NEW")
            self.terminate("RETRY")

        for _ in ("full", "increment"):
            order = self.backup_during(step)
            waiting = self.saved_jobs("NEW")
            self.assertEqual(set(range(max(waiting))) - waiting - self.saved_jobs("RETRY", "LEFT", "RIGHT"), set())
            self.assertEqual(order, ["Z DECOY", "Z NEW", "Z RETRY", "Z LEFT", "Z RIGHT"])

    def test_a_busy_cycle(self) -> None:
        a = self.single()
        queue(a, "JOBS", "retry", range(40))
        queue(a, "RETRY", "jobs", range(40, 80))

        def step() -> None:
            self.terminate("JOBS")
            self.terminate("RETRY")

        self.backup_during(step)
        self.assertEqual(self.saved_jobs("JOBS", "RETRY"), set(range(80)))
        wait_until(lambda: sum(a.api(f"CONSUMER.INFO.{name}.C")["num_pending"] for name in ("JOBS", "RETRY")) == 80,
                   "the letters that were held", 20)

    def test_a_client_cannot_hold_letters(self) -> None:
        a = self.single()
        queue(a, "JOBS", "dead", range(1))
        queue(a, "DEAD")
        self.assertNotIn("troupe_moves", a.publish("$JS.API.STREAM.INFO.JOBS", "", header(Troupe_Moves="hold")))
        self.terminate("JOBS")
        await_count(a, "DEAD", 1)

    def test_a_redrive_on_another_node_between_two_snapshots(self) -> None:
        first, second, third = self.form()
        self.worker, a = self.reader(third), self.at(third)
        queue(a, "JOBS", "tomb", range(5), num_replicas=3)
        queue(a, "TOMB", num_replicas=3)
        for n in range(20):  # they are saved between the two
            queue(a, f"PAD{n}", storage="memory")
        self.lead(third, "JOBS")
        for _ in range(5):
            self.terminate("JOBS")
        await_count(a, "JOBS", 0)
        a.api("CONSUMER.DELETE.JOBS.C")
        self.lead(second, "JOBS")  # it has never sent a letter
        with subprocess.Popen([server_binary(), "backup", self.to, str(first.server.process.pid), "--json"], stdout=subprocess.PIPE) as run:
            assert run.stdout
            line = run.stdout.readline()
            run.send_signal(signal.SIGSTOP)
            try:
                command(third.server, "redrive", "TOMB", "--origin", "JOBS")
            finally:
                run.send_signal(signal.SIGCONT)
            rest = run.stdout.read().decode()
        self.assertEqual((json.loads(line)["stream"], run.returncode), ("JOBS", 0), rest)
        self.assertIn("22 streams saved", rest)
        fresh = self.start()
        command(fresh, "restore", self.to, "--replicas", "1")
        self.assertEqual(jobs_in(Caller(self, fresh), "JOBS", "TOMB"), set(range(5)), rest)

    def test_copies_follow_their_origin_and_miss_no_later_job(self) -> None:
        a = self.single()
        b = Caller(self, self.node, **B)
        queue(a, "JOBS", retention="interest")
        queue(a, "OTHER")
        for at, origin in ((a, {"name": "JOBS"}), (b, {"name": "JOBS", "external": {"api": "Z.API", "deliver": "copy"}})):
            at.create("MIRROR", mirror=origin)
            at.create("ALL", sources=[origin])
        wait_until(lambda: a.api("STREAM.INFO.JOBS")["state"]["consumer_count"] == 4, "the copies' consumers")

        def copy(server: Server, job: int) -> None:
            callers = Caller(self, server), Caller(self, server, **B)
            callers[0].store("jobs", str(job))
            wait_until(lambda: all(jobs_in(at, name) == set(range(job + 1)) for at in callers for name in ("MIRROR", "ALL")), f"job {job}")

        self.assertEqual(self.backup()[0], "Z JOBS")
        copy(self.node, 0)
        self.assertEqual(self.backup("--stream", "JOBS"), ["Z JOBS", "B ALL", "B MIRROR", "Z ALL", "Z MIRROR"])
        copy(self.node, 1)
        for name in ("ALL", "MIRROR"):
            self.assertEqual(self.backup("--stream", name), [f"B {name}", f"Z {name}"])
        copy(self.restored(), 2)

    def test_a_letter_with_a_reused_sequence_is_no_duplicate(self) -> None:
        a = self.single()
        queue(a, "JOBS", "dead")
        queue(a, "DEAD")
        self.backup()
        a.store("jobs", "0")
        self.terminate("JOBS")
        await_count(a, "DEAD", 1)
        self.backup("--stream", "DEAD")
        fresh = self.restored()
        self.worker, a = Reader(self, fresh), Caller(self, fresh)
        self.assertEqual(a.store("jobs", "1"), 1)
        self.terminate("JOBS")
        await_count(a, "DEAD", 2)


if __name__ == "__main__":
    unittest.main()
