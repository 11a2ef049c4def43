"""`troupe.pinned`, and what an operator is told of the keys `troupe.*`."""

import unittest
from typing import Any

from harness import Server, wait_until
from harness.consumers import LONG, ConsumerCase, seqs
from harness.jetstream_accounts import code
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.status_case import metric, problems

PIN = {"troupe.pinned": "true"}
LETTERS = {"troupe.dead_letter": "dead.s"}
ORDER = {"troupe.order_by": "2"}
LINEAR = {"troupe.linearizable": "true"}
USERS = """jetstream {}
accounts { A { jetstream: enabled, users: [{user: owner, password: p}, {user: worker, password: p, permissions: {publish: {deny: "dead.>"}}}] } }
"""


def keys(answer: Any) -> dict[str, str]:
    assert "error" not in answer, answer
    return {key: value for key, value in answer["config"]["metadata"].items() if not key.startswith("_nats.")}


def declare(a: Any, action: str = "", **config: Any) -> Any:
    config = {"durable_name": "C", "ack_policy": "explicit", "ack_wait": LONG, **config}
    return a.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "config": config, "action": action})


def configure(a: Any, call: str = "UPDATE", **config: Any) -> Any:
    return a.api(f"STREAM.{call}.S", {"name": "S", "subjects": ["s.>"], **config})


def await_titles(server: Server, kind: str, *titles: str) -> None:
    wait_until(lambda: sorted(p["title"] for p in problems(server, kind)) == sorted(titles), f"{kind}: {titles}")


@troupe_only
class OneServer(ConsumerCase):
    def launch(self, config: str, store: str | None, binary: str | None = None, monitor: bool = False) -> Server:
        return super().launch(config, store, binary, True)

    def test_a_key_that_is_left_out_is_reported_until_it_is_back(self) -> None:
        self.stream(metadata=LINEAR)
        keys(declare(self.a, metadata=LETTERS | {"troupe.typo": "1", "troupe.nak_backoff": "false"}))
        self.restart()
        self.assertEqual((keys(declare(self.a)), keys(configure(self.a))), ({}, {}))
        await_titles(self.node, "option_removed", 'Consumer "C" of stream "S" has lost troupe.dead_letter', 'Stream "S" has lost troupe.linearizable')
        self.node.wait_log('has lost troupe.dead_letter: an update has left it out; its value was "dead.s"')
        self.node.wait_log("has lost troupe.linearizable")
        for change, (key, value) in ((declare, *LETTERS.items()), (configure, *LINEAR.items())):
            keys(change(self.a, metadata={key: value}))
            self.assertEqual(keys(change(self.a, metadata=PIN | {key: ""})), PIN)  # on purpose, so no problem
        await_titles(self.node, "option_removed")

    def test_pinning_and_unpinning_keep_the_other_keys(self) -> None:
        self.stream()
        for change, own, too_large in ((declare, LETTERS, 10135), (configure, LINEAR, 10052)):
            keys(change(self.a, metadata=own | {"team": "a"}))
            self.assertEqual(keys(change(self.a, metadata=PIN)), own | PIN)
            self.assertEqual(keys(change(self.a, metadata={"team": ""})), own | PIN | {"team": ""})
            self.assertIn("troupe.pinned must be", change(self.a, metadata={"troupe.pinned": "yes"})["error"]["description"])
            self.assertEqual([code(change(self.a, metadata={f"troupe.{n}": "x" * 100_000})) for n in "ab"], [None, too_large])
            self.assertEqual(keys(change(self.a, metadata={"troupe.pinned": "", "troupe.a": ""})), own)
            keys(change(self.a, metadata=PIN))
            self.assertEqual(keys(change(self.a, metadata={"troupe.pinned": "false"})), own | {"troupe.pinned": "false"})
            self.assertEqual(keys(change(self.a)), {})

    def test_a_pinned_key_fails_no_request(self) -> None:
        pinned = PIN | ORDER | {"troupe.nak_backoff": "true"}
        self.stream("aa", metadata=PIN | LINEAR)
        keys(declare(self.a, metadata=pinned, backoff=[LONG]))
        self.assertEqual(seqs(self.reader().drain()), [1])
        self.restart()
        self.assertEqual([keys(declare(self.a, action)) for action in ("", "create", "update")], [pinned] * 3)
        self.assertEqual(keys(declare(self.a, metadata={"large": "x" * 20_000})).keys() - pinned.keys(), {"large"})
        self.assertEqual(keys(configure(self.a, "CREATE")), PIN | LINEAR)
        self.assertEqual((code(declare(self.a, "create", max_deliver=9)), code(configure(self.a, "CREATE", max_msgs=9))), (10148, 10058))
        self.assertIn("needs `backoff`", wait_until(lambda: problems(self.node, "option_ignored"), "the back-off")[0]["reason"])

    def test_values_that_cannot_work_are_reported(self) -> None:
        self.stream("a")
        self.a.create("T", subjects=["t.*"])
        for name, stream in (("SEEN", "S"), ("UNUSED", "S"), ("KNOWN", "T")):
            self.consumer(name, stream, metadata={"troupe.order_by": "3"})
        self.consumer("FITS", "T", metadata=ORDER)
        self.consumer(stream="T", metadata={"troupe.dead_letter": "DEAD"})
        self.ack(*self.reader().drain("S.SEEN"))
        lacks = "orders by a token that its subjects lack"
        await_titles(self.node, "option_ignored", f'Consumer "SEEN" of stream "S" {lacks}', f'Consumer "KNOWN" of stream "T" {lacks}',
                     'Consumer "C" of stream "T" has no stream for its dead letters')
        self.a.create("DEAD", subjects=["DEAD"])
        self.consumer("KNOWN", "T", metadata=ORDER)
        self.a.publish("s.a.b")
        self.reader().drain("S.SEEN")
        await_titles(self.node, "option_ignored")

    def test_letters_and_keys_are_counted(self) -> None:
        def figures() -> list[float]:
            names = ("dead_letters", "lost_dead_letters", "waiting_dead_letters", "held_keys", "held_messages")
            return [metric(self.node, f"troupe_consumer_{name}", stream="S", consumer="C") for name in names]

        self.stream("aaaabbxyz")
        keys(declare(self.a, metadata=LETTERS | ORDER))
        self.ack(*self.reader().drain()[2:], body="+TERM")
        wait_until(lambda: any(p["reason"].startswith("3 letters for dead.s: no stream") for p in problems(self.node, "dead_letters")), "letters")
        self.assertEqual(figures(), [0, 0, 3, 2, 4])
        self.assertEqual(self.node.json("/consumerz?stream=S&name=C")["keys"],
                         [{"key": "*.a", "waiting": 3, "seq": 1, "deliveries": 1}, {"key": "*.b", "waiting": 1, "seq": 5, "deliveries": 1}])
        self.a.api("STREAM.MSG.DELETE.S", {"seq": 9})
        self.a.create("D", subjects=["dead.>"])
        wait_until(lambda: figures() == [2, 1, 0, 2, 4], "stored letters")


@troupe_only
class Replicas(ReplicaCase):
    def test_a_restricted_application_keeps_pinned_keys_over_a_failover(self) -> None:
        self.login = {"user": "owner", "pass": "p"}
        self.form(USERS)
        self.stream("DEAD")
        leader = self.stream(metadata=LINEAR)
        via = self.others(leader)[0]
        owner, worker = self.at(via), Caller(self, via.server, **self.login | {"user": "worker"})
        keys(declare(owner, metadata=LETTERS))
        self.assertEqual((keys(declare(worker)), keys(configure(worker, num_replicas=3))), ({}, {}))
        await_titles(leader.server, "option_removed", 'Consumer "C" of stream "S" has lost troupe.dead_letter', 'Stream "S" has lost troupe.linearizable')
        keys(declare(owner, metadata=PIN | LETTERS | ORDER))
        keys(configure(owner, num_replicas=3, metadata=PIN | LINEAR))
        for node in self.cluster.nodes:
            await_titles(node.server, "option_removed")
        for body in "12":
            owner.store("s.a", body)
        (job,) = self.reader(via).drain()
        self.kill(leader)
        self.leader()
        for call in ("CREATE", "UPDATE"):
            self.assertEqual(keys(worker.insist(f"$JS.API.STREAM.{call}.S", {"name": "S", "subjects": ["s.>"], "num_replicas": 3})), PIN | LINEAR)
        self.assertEqual([keys(declare(worker, action)) for action in ("", "create", "update")], [PIN | LETTERS | ORDER] * 3)
        self.assertEqual(code(declare(worker, metadata={"troupe.dead_letter": "dead.other"})), 10094)
        self.leader("DEAD")
        worker.ask(job.reply, "+TERM")
        wait_until(lambda: owner.bodies("DEAD") == {1: b"1"}, "the letter")
        self.cluster.start(leader)
        self.await_current()
        self.assertEqual(problems(leader.server, "option_removed"), [])


if __name__ == "__main__":
    unittest.main()
