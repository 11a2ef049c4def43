"""nats.go clients at three nodes under seeded faults; Porcupine judges what they saw. The workload is in ../go/history.

CLIENTS_SEED is the first seed (1), CLIENTS_SEEDS their number (1), CLIENTS_ROUNDS how often each has every fault (1).
A seed draws the faults and the clients' choices; the timing is the machine's.
"""

import contextlib
import json
import os
import random
import subprocess
import tempfile
import unittest
from typing import Any

from driven import DRIVERS, Driven
from harness.fault_cluster import FaultCluster

STREAMS = ("KV_keys", "LOG", "JOBS")
FAULTS = ("kill", "pause", "cut", "silence", "wipe", "one link", "kill all")
FIRST_SEED, SEEDS, ROUNDS = (int(os.environ.get(f"CLIENTS_{name}", "1")) for name in ("SEED", "SEEDS", "ROUNDS"))
History = list[dict[str, Any]]


def violations(history: History) -> list[str]:
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(history, file)
        file.flush()
        done = subprocess.run([*DRIVERS["history"], "check", file.name], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (1 if done.stdout else 0, ""), done.stderr
    return done.stdout.splitlines()


@unittest.skipUnless("history" in DRIVERS, "no Go toolchain")
class Histories(unittest.TestCase):
    def progress(self, *names: str) -> None:
        self.workload.do("progress " + " ".join(str(list(self.nodes.addresses).index(name)) for name in names))

    def inflict(self, kind: str, choice: random.Random) -> None:
        """Hits a leader. The fault lasts until the nodes that have a quorum serve their clients again."""
        nodes = self.nodes
        victim = nodes.leader(choice.choice(STREAMS))
        near, far = choice.sample(nodes.others(victim), 2)
        self.faults.append(f"{kind} {victim}")
        if kind == "kill all":
            with contextlib.ExitStack() as stack:
                for name in (victim, near, far):
                    stack.enter_context(nodes.fault("kill", name))
        elif kind == "one link":
            with nodes.fault("cut", victim, far):
                self.progress(near)
        else:
            with nodes.fault(kind, victim):
                self.progress(near, far)
        self.progress(victim, near, far)
        if kind == "wipe":  # until then the two other nodes are the only quorum
            nodes.wait_current(*STREAMS)

    def record(self, seed: int) -> History:
        choice = random.Random(seed)
        self.faults: list[str] = []
        with FaultCluster.of_test() as self.nodes, tempfile.NamedTemporaryFile("r") as file:
            self.workload = Driven(self, "history", ",".join(map(self.nodes.url, self.nodes.addresses)))
            try:
                self.workload.do(f"start {seed}")
                self.progress(*self.nodes.addresses)
                for _ in range(ROUNDS):
                    for kind in choice.sample(FAULTS, len(FAULTS)):
                        self.inflict(kind, choice)
                self.workload.do(f"finish {file.name}")
            except AssertionError as e:
                e.add_note(f"faults so far: {', '.join(self.faults)}")
                raise
            finally:
                self.workload.process.kill()
            return list(json.load(file))

    def test_linearizable_and_nothing_lost(self) -> None:
        for seed in range(FIRST_SEED, FIRST_SEED + SEEDS):
            with self.subTest(seed=seed):
                history = self.record(seed)
                if found := violations(history):
                    with tempfile.NamedTemporaryFile("w", prefix="history-", suffix=".json", delete=False) as kept:
                        json.dump(history, kept, indent=0)
                    self.fail(f"{found[:10]} after {', '.join(self.faults)}; the history is in {kept.name}")
                seen = {(op["kind"], op["outcome"]) for op in history}
                self.assertLessEqual({("write", "refused"), ("write", "unknown"), ("publish", "duplicate"), ("publish", "unknown")}, seen)
                read = next(op for op in reversed(history) if op["kind"] == "read" and op["sequence"])
                read.update(value="", sequence=0)
                self.assertIn(f"key {read['key']}: not linearizable", violations(history), "the judge overlooks a lost key")


def in_turn(*steps: tuple[Any, ...]) -> History:
    """Each is kind, key, outcome, and then sequence, value and expected revision as far as needed."""
    return [{**dict(zip(("kind", "key", "outcome", "sequence", "value", "expected"), step, strict=False)), "call": 2 * n, "return": 2 * n + 1}
            for n, step in enumerate(steps)]


CREATE, UPDATE = ("write", "k", "done", 1, "a", 0), ("write", "k", "done", 2, "b", 1)
PUBLISH, STORED = ("publish", "m", "done", 1), ("stored", "m", "done", 1)
ENQUEUE, DELIVER = ("enqueue", "j", "done"), ("deliver", "j", "done")
BAD_KEY = "key k: not linearizable"


@unittest.skipUnless("history" in DRIVERS, "no Go toolchain")
class Judge(unittest.TestCase):
    def test_accepts_both_ends_of_an_unknown_outcome(self) -> None:
        unsure, old, new = ("write", "k", "unknown", 0, "b", 1), ("read", "k", "done", 1, "a"), ("read", "k", "done", 2, "b")
        for steps in ((CREATE, unsure, old), (CREATE, unsure, old, new),
                      (("publish", "m", "unknown"), PUBLISH, STORED), (("publish", "m", "unknown"), ("publish", "m", "duplicate", 1), STORED),
                      (ENQUEUE, DELIVER, ("ack", "j", "unknown"), DELIVER, ("ack", "j", "done"))):
            self.assertEqual(violations(in_turn(*steps)), [], steps)

    def test_finds_each_kind_of_violation(self) -> None:
        for what, steps, verdict in (
                ("a stale read", (CREATE, UPDATE, ("read", "k", "done", 1, "a")), BAD_KEY),
                ("two winners", (CREATE, UPDATE, ("write", "k", "done", 3, "c", 1)), BAD_KEY),
                ("a false refusal", (CREATE, ("write", "k", "refused", 0, "b", 1)), BAD_KEY),
                ("a value that is taken back", (("write", "k", "unknown", 0, "a", 0), ("read", "k", "done", 1, "a"), ("read", "k", "done")), BAD_KEY),
                ("a forgotten id", (PUBLISH, PUBLISH, STORED), "message m: not linearizable"),
                ("a false duplicate", (("publish", "m", "duplicate", 1), STORED), "message m: not linearizable"),
                ("sequences that go back", (("publish", "n", "done", 2), PUBLISH, STORED, ("stored", "n", "done", 2)),
                 "stream sequences: not linearizable"),
                ("a lost message", (PUBLISH,), "message m: not stored at 1, as its PubAck says"),
                ("a doubled message", (("stored", "m", "done", 2), STORED), "message m: stored twice, at 2 and 1"),
                ("an ack that is undone", (ENQUEUE, DELIVER, ("ack", "j", "done"), DELIVER), "job j: not linearizable"),
                ("a lost job", (ENQUEUE, DELIVER), "job j: lost")):
            self.assertEqual(violations(in_turn(*steps)), [verdict], what)
