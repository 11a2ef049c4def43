"""The node that leads a migration, or the one that copies, is killed in each phase while clients publish and acknowledge."""

import contextlib
import itertools
import json
import threading
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from harness import wait_until
from harness.client import Closed
from harness.consumers import MS, SECOND
from harness.jetstream_cluster import Node
from harness.migration import OFFER, SNAPSHOT, TrappedMigration, copy_order, desk_order
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.server import Timeout

PHASES = {
    "snapshot": [SNAPSHOT],
    "tail": [SNAPSHOT, rb"\$JS\.API\.STREAM\.INFO\."],
    "hold": [desk_order(3)],
    "pause": [rb"\$JS\.API\.CONSUMER\.PAUSE\.S\.later"],
    "fence": [rb"\$TROUPE\.MOVED\.S "],
    "subjects": [rb'\$JS\.API\.STREAM\.UPDATE\..*"subjects":\["\$TROUPE'],
    "complete": [copy_order(1)],
    "serve": [copy_order(2)],
    "offer": [copy_order(2), OFFER],
    "release": [desk_order(6)],
}
OWN_PAUSE = "2100-01-01T00:00:00Z"


@troupe_only
class Kills(TrappedMigration):
    def connections(self, done: threading.Event) -> Iterator[Node]:
        for node in itertools.cycle(self.cluster.nodes):
            if done.is_set():
                return
            if node.is_up:
                yield node

    def publish(self, done: threading.Event) -> None:
        """Each body once. It waits for a held publish, so that the confirmation after a broken hold counts."""
        numbers = itertools.count()
        for node in self.connections(done):
            with contextlib.suppress(Closed, Timeout, OSError), contextlib.closing((a := Caller(self, node.server)).c):
                a.c.deadline = 12
                for _ in range(10):
                    body = b"%d" % next(numbers)
                    if seq := json.loads(a.ask("s.a", body)[1] or "{}").get("seq"):
                        self.stored.append((seq, body))
                    done.wait(0.02 if len(self.stored) < len(self.delivered) + 20 else 0.5)  # the worker has to keep up

    def work(self, done: threading.Event) -> None:
        for node in self.connections(done):
            with (contextlib.suppress(Closed, Timeout, OSError), contextlib.closing((a := Caller(self, node.server)).c),
                  contextlib.closing((reader := self.reader(node)).c)):
                a.c.deadline = reader.c.deadline = 2
                for _ in range(10):
                    if (job := reader.pull(expires=500 * MS).next()).status:
                        done.wait(0.02)
                        continue
                    self.assertNotIn(job.seq, self.acked, "it came again after its ack was confirmed")
                    self.delivered.add((job.seq, job.body))
                    if a.ask(job.reply, "+ACK") == (b"", b""):
                        self.acked.add(job.seq)

    def kill_in(self, phase: str, victim: str) -> Node:
        killed = []

        def kill() -> None:
            node = self.copier() if victim == "copier" else self.cluster.nodes[0]
            node.kill()
            killed.append(node)

        # Without its offer the copy is complete on a disk, and unknown to the cluster.
        self.trap.arm(PHASES[phase], kill, drops=(phase, victim) == ("offer", "copier"))
        said = self.start_migrate().communicate(timeout=120)[0]
        self.trap.disarm()
        self.assertTrue(killed, said)
        return killed[0]

    def is_uncompared(self) -> bool:
        with contextlib.closing((go := self.at_go()).c):
            metadata = go.api("STREAM.INFO.S")["config"]["metadata"]
        wait_until(lambda: not self.go.nodes[0].server.json("/varz")["connections"], "the client's end")
        return "moved_to_troupe.comparison.open" in metadata

    def break_and_repeat(self, phase: str, victim: str) -> None:
        late_ack = self.reader(self.cluster.nodes[0]).pull("S.slow").next().reply
        node = self.kill_in(phase, victim)
        if victim == "copier" and phase in ("serve", "offer"):
            self.assertIn(f'server "{node}" may have a complete copy', self.migrate("--force", code=1))
        a, is_acked = Caller(self, self.others()[0].server), False
        a.c.deadline = 1
        with contextlib.suppress(Timeout):
            is_acked = a.ask(late_ack, "+ACK") == (b"", b"")
        self.cluster.start(node)
        if (phase, victim) == ("release", "leader"):
            self.assertTrue(self.is_uncompared())
        self.assertIn("0 left at nats-server", self.migrate())
        self.assertFalse(self.is_uncompared())
        if is_acked:
            self.assertEqual(self.at(node).insist("$JS.API.CONSUMER.INFO.S.slow")["num_ack_pending"], 0)

    def check(self, phase: str, victim: str) -> None:
        nodes = self.begin()
        self.make("S")
        self.a.consumer(ack_wait=SECOND)
        self.a.consumer("slow")
        self.a.consumer("later", pause_until=OWN_PAUSE)
        self.stored: list[tuple[int, bytes]] = []
        self.delivered: set[tuple[int, bytes]] = set()
        self.acked: set[int] = set()
        has_published, has_worked = threading.Event(), threading.Event()
        with ThreadPoolExecutor(2) as pool:
            publisher, worker = pool.submit(self.publish, has_published), pool.submit(self.work, has_worked)

            def await_progress() -> None:
                goal = max(self.stored, default=(0, b""))[0] + 10
                wait_until(lambda: max(self.acked.copy(), default=0) > goal or publisher.done() or worker.done(), f"job {goal}, after {len(self.acked)} acks", 60)

            try:
                await_progress()
                self.break_and_repeat(phase, victim)
                self.go.kill()
                await_progress()
                has_published.set()
                publisher.result()
                a = self.at(nodes[0])
                wait_until(lambda: worker.done() or not any(map(a.insist("$JS.API.CONSUMER.INFO.S.C").get, ("num_pending", "num_ack_pending"))),
                           "the last job", 60)
            finally:
                has_published.set()
                has_worked.set()
            worker.result()
        found = a.bodies()
        self.assertEqual(set(self.stored) - found.items(), set(), "confirmed and lost")
        self.assertEqual(len(set(found.values())), len(found), "stored twice")
        self.assertEqual(self.delivered, set(found.items()))
        self.assertEqual([a.api(f"CONSUMER.INFO.S.{name}")["config"].get("pause_until") for name in ("C", "later")], [None, OWN_PAUSE])
        info = a.api("STREAM.INFO.S")
        self.assertEqual((info["config"]["subjects"], len(info["cluster"]["replicas"])), (["s.>"], 2))
        self.assertNotIn("moved_to_troupe", str(info["config"]))


def case_of(phase: str, victim: str) -> Callable[[Kills], None]:
    return lambda self: self.check(phase, victim)


for _phase, _victim in itertools.product(PHASES, ("leader", "copier")):
    setattr(Kills, f"test_the_{_victim}_dies_at_{_phase}", case_of(_phase, _victim))

if __name__ == "__main__":
    unittest.main()
