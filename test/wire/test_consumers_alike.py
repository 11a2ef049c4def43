"""Random publishes, fetches, acks and removals go to nats-server and to this server; both must deliver and count alike.

CONSUMER_SEEDS=100-200 runs other seeds.
"""

import os
import random
from typing import Any

from harness import Server, Timeout, wait_until
from harness.consumers import LONG, Delivery, Reader
from harness.jetstream import Asker, StreamCase
from harness.peer import recent_go_server

SUBJECTS = ["s.a.x", "s.a.y", "s.b.x", "s.c"]
FILTERS = [{}, {"filter_subject": "s.a.*"}, {"filter_subject": "s.c"}, {"filter_subjects": ["s.*.x", "s.c"]}]


class Side:
    """One server. Both sides draw the same numbers as long as they answer alike."""

    def __init__(self, case: StreamCase, server: Server, seed: int) -> None:
        self.a, self.r, self.rng = Asker(case, server), Reader(case, server), random.Random(seed)
        self.a.api("STREAM.DELETE.S")
        self.a.create("S", subjects=["s.>"], retention=self.rng.choice(["limits", "limits", "interest", "workqueue"]),
                      **self.rng.choice([{}, {"max_msgs": 8}, {"max_msgs_per_subject": 2}]))
        self.unacked: dict[str, dict[int, Delivery]] = {}
        self.passed: dict[str, dict[str, int]] = {}  # the least positions of each consumer, if it had replicas

    def step(self) -> Any:
        rng = self.rng
        name, draw = rng.choice("AB"), rng.random()
        if draw < 0.4:
            subject = rng.choice(SUBJECTS)
            return subject, self.a.publish(subject)
        if name not in self.unacked:
            return self.create(name)
        if draw < 0.65:
            return "fetch", name, self.fetch(name)
        if draw < 0.92 and self.unacked[name]:
            one, body = self.unacked[name].pop(rng.choice(sorted(self.unacked[name]))), rng.choice(["+ACK", "+ACK", "-NAK", "+TERM"])
            return body, name, one.seq, self.a.ask(one.reply, body)
        if draw < 0.96:
            seq = rng.randint(1, 20)
            return "delete", seq, "error" in self.a.api("STREAM.MSG.DELETE.S", {"seq": seq, "no_erase": True})
        if draw < 0.98:
            return self.a.api("STREAM.PURGE.S")
        del self.unacked[name]
        return name, self.a.api(f"CONSUMER.DELETE.S.{name}")

    def create(self, name: str) -> Any:
        config = {"durable_name": name, "ack_wait": LONG, "ack_policy": "explicit",
                  "deliver_policy": self.rng.choice(["all", "all", "last", "new"]), **self.rng.choice(FILTERS)}
        answer = self.a.api(f"CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": config})
        if "error" not in answer:
            self.unacked[name], self.passed[name] = {}, {"delivered": 0, "ack_floor": 0}
            del answer["created"], answer["ts"], answer["config"]["metadata"]["_nats.ver"]
            if self.a.c.replicas > 1:
                del answer["cluster"]
        return answer

    def fetch(self, name: str) -> Any:
        batch, got = self.rng.randint(1, 3), []
        self.r.pull(f"S.{name}", batch=batch, no_wait=True)
        while len(got) < batch and not (one := self.r.next()).status:
            self.unacked[name][one.seq] = one
            got.append((one.subject, one.seq, one.consumer_seq, one.deliveries, one.pending))
        if 0 < len(got) < batch:
            self.passed[name]["delivered"] = self.a.api("STREAM.INFO.S")["state"]["last_seq"]
        return got

    def as_replicated(self, info: Any) -> Any:
        """With replicas, nats-server shows that a fetch has looked to the stream's end. The last ack moves the floor there."""
        passed = self.passed[info["name"]]
        if info["num_ack_pending"] == 0:
            passed["ack_floor"] = passed["delivered"]
        for key, seq in passed.items():
            info[key]["stream_seq"] = max(info[key]["stream_seq"], seq)
        return info

    def counts(self, as_replicated: bool = False) -> Any:
        infos = self.a.api("CONSUMER.LIST.S")["consumers"]
        consumers = [(c["name"], c["num_pending"], c["num_ack_pending"], c["num_redelivered"], c["delivered"]["consumer_seq"],
                      c["delivered"]["stream_seq"], c["ack_floor"]["consumer_seq"], c["ack_floor"]["stream_seq"])
                     for c in (map(self.as_replicated, infos) if as_replicated else infos)]
        return self.a.api("STREAM.INFO.S")["state"]["messages"], consumers


class Alike(StreamCase):
    def test_random_sessions(self) -> None:
        if not recent_go_server():
            self.skipTest("no recent Go server")
        theirs, ours = Server("-js", "-sd", self.folder(), binary=recent_go_server()), self.start()
        self.addCleanup(theirs.kill)
        first, last = map(int, os.environ.get("CONSUMER_SEEDS", "1-10").split("-"))
        for seed in range(first, last + 1):
            with self.subTest(seed=seed):
                self.compare(Side(self, theirs, seed), Side(self, ours, seed))
        ours.stop()

    def compare(self, theirs: Side, ours: Side) -> None:
        history = []
        is_replicated = ours.a.c.replicas > theirs.a.c.replicas
        for _ in range(80):
            history.append(theirs.step())
            self.assertEqual(ours.step(), history[-1], history[::-1])
            try:  # nats-server tells its consumers of a change after it has answered
                wait_until(lambda: ours.counts() == theirs.counts(is_replicated), "the same counts")
            except Timeout:
                self.fail(f"{ours.counts()} != {theirs.counts(is_replicated)} after, newest first, {history[::-1]}")
